/** Flags, arguments and formats that commands of several groups share. */
import type { Argument, Flag } from "./command.ts";

export const text = (name: string, placeholder: string, about: string): Flag => ({ name, kind: "text", placeholder, about });
export const texts = (name: string, placeholder: string, about: string): Flag => ({
  ...text(name, placeholder, about),
  many: true,
});
export const file = (name: string, placeholder: string, about: string): Flag => ({
  ...text(name, placeholder, about),
  completion: "file",
});
export const duration = (name: string, about: string): Flag => ({ name, kind: "duration", placeholder: "TIME", about });

export const timeout = (about: string): Flag => duration("timeout", about);
export const detach: Flag = { name: "detach", kind: "switch", about: "return as soon as it is decided; do not follow it" };
export const yes: Flag = { name: "yes", kind: "switch", about: "do not ask" };
export const confirmVolume: Flag = {
  ...texts("confirm-volume", "ID", "agree to what happens to this volume's data"),
  names: [{ kinds: ["volume"], within: /[^,]+/g, isConsent: true }],
};
export const reason: Flag = { name: "reason", kind: "text", placeholder: "TEXT", about: "why, for the record" };
export const from: Flag = {
  name: "from-index",
  kind: "integer",
  placeholder: "INDEX",
  about: "first index wanted",
};
export const nodeArgument = { name: "node", about: "the node's name, n2", completion: "node" } as const;
export const tableAndJson = ["table", "json"] as const;
export const allOutputs = ["table", "wide", "json"] as const;
export const accessFile: Flag = file("file", "FILE", "where to write it (default NAME-CLUSTER.pem); - for standard output");
export const ignoreCheck: Flag = texts(
  "ignore-check",
  "NAME",
  "continue although this check of `aether cloud check` fails; all: ignore every check",
);
export const profileFlags: readonly Flag[] = [
  { name: "class", kind: "text", placeholder: "CLASS", about: "the kind of machine, such as gpu" },
  { name: "pool", kind: "text", placeholder: "POOL", about: "the group of nodes, such as batch" },
  { name: "max-cpu", kind: "text", placeholder: "CORES", about: "the most that the node may offer: 4, 0.5 or 500m" },
  { name: "max-memory", kind: "text", placeholder: "SIZE", about: "the same for memory: 16GiB" },
  { name: "max-disk", kind: "text", placeholder: "SIZE", about: "the same for disk space: 500GB" },
];

export const nodeOrMachine: Argument = { ...nodeArgument, about: "a node, or its machine" };
