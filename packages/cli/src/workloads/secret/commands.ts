/** `aether secret …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, detach, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

const name = { name: "name", about: "its path: db/password, or tenants/shop/db/password", completion: "secret" } as const;
const store = { name: "name", about: "the store's name" };
/** `many` swallows extra words, so that the parser's error does not echo a secret that was typed there by mistake. */
const source = (what: string) => ({ name: "source", about: `${what}: - for standard input, or @FILE`, many: true });

export const secretCommands: readonly CommandSpec[] = [
  {
    path: ["secret", "set"],
    summary: "Set a secret, which workloads name as ${secrets:NAME}",
    about:
      "The value is any bytes, up to 64 KiB. Running workloads that name it restart, or do what their on_secret_change says. " +
      "The command ends when they serve again.",
    examples: [
      { line: "aether secret set db/password -", about: "type it, or pipe it in" },
      { line: "aether secret set web/tls.key @tls.key", about: "" },
      { line: "aether secret set registries/ghcr.io -", about: "USER:PASSWORD, with which nodes pull images" },
    ],
    args: [name, source("the value")],
    flags: [
      { name: "force", kind: "switch", about: "also if it is the password of a database, which keeps its own" },
      detach,
      timeout("how long to wait until its users serve (5m)"),
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./change.ts")).set }),
  },
  {
    path: ["secret", "get"],
    summary: "Print the value of a secret; the cluster records who has read it",
    examples: [
      { line: "aether secret get db/password", about: "" },
      { line: "aether secret get web/tls.key > tls.key", about: "every byte, as it was set" },
    ],
    args: [name],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./read.ts")).get }),
  },
  {
    path: ["secret", "env"],
    summary: "Print the .env of a deployed Compose project again; the cluster records who has read it",
    examples: [
      { line: "aether secret env shop > .env", about: "" },
      { line: "aether secret env shop --service web > web.env", about: "what the env files of this service had" },
    ],
    args: [{ name: "application", about: "the project's application" }],
    flags: [text("service", "NAME", "the variables of its env files"), text("tenant", "NAME", "whose application it is")],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./read.ts")).env }),
  },
  {
    path: ["secret", "list"],
    summary: "Show the secrets and what uses them; never a value",
    examples: [{ line: "aether secret list", about: "" }],
    args: [],
    flags: [text("tenant", "NAME", "only this tenant's")],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./show.ts")).list }),
  },
  {
    path: ["secret", "history"],
    summary: "Show who set, read or removed a secret, and when",
    examples: [{ line: "aether secret history db/password", about: "" }],
    args: [name],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./show.ts")).history }),
  },
  {
    path: ["secret", "remove"],
    summary: "Remove a secret that nothing uses",
    examples: [{ line: "aether secret remove db/password", about: "" }],
    args: [name],
    flags: [{ name: "force", kind: "switch", about: "although it is in use, or the data of a volume may need it" }, yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./change.ts")).remove }),
  },
  {
    path: ["secret", "reseal"],
    summary: "Make restored secrets readable, with the cluster secret that their backup had",
    examples: [{ line: "aether secret reseal @old-cluster-secret", about: "" }],
    args: [source("the earlier cluster secret")],
    flags: [text("cluster-name", "NAME", "of the cluster that made the backup, if it had another")],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./change.ts")).reseal }),
  },
  {
    path: ["secret", "store", "set"],
    summary: "Take the secrets below a prefix from Vault or from the cloud's store",
    about: "What no flag names stays as it is. A new store needs --prefix, and either --cloud or --url and --role-id.",
    examples: [
      { line: "aether secret store set corp --prefix apps/ --url https://vault.example:8200 --role-id 59d6d1ca", about: "" },
      { line: "aether secret store set aws --prefix prod/ --cloud", about: "" },
    ],
    args: [store],
    flags: [
      text("prefix", "FOLDER", "it is asked for the paths that begin with this"),
      { name: "cloud", kind: "switch", about: "the store of the cluster's cloud" },
      text("url", "URL", "of Vault"),
      text("role-id", "ID", "of the AppRole"),
      text("secret-id", "REFERENCE", "default '${secrets:vault/secret-id}'"),
      text("mount", "PATH", "of the KV version 2 engine (default secret)"),
      text("auth-mount", "PATH", "of the AppRole method (default approle)"),
      text("namespace", "PATH", "or none"),
      { ...text("ca", "FILE", "the authority of Vault's certificate; or none"), completion: "file" },
      text("check-every", "TIME", "how often to look for changed secrets: 1s to 24h, or never (default 1m)"),
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./stores.ts")).set }),
  },
  {
    path: ["secret", "store", "check"],
    summary: "Have a member log in to a store and read a secret; the value is not shown",
    examples: [{ line: "aether secret store check corp 'apps/db#password'", about: "" }],
    args: [store, { name: "secret", about: "PATH, PATH#FIELD or PATH@VERSION#FIELD", optional: true }],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./stores.ts")).check }),
  },
  {
    path: ["secret", "store", "list"],
    summary: "Show the secret stores",
    examples: [{ line: "aether secret store list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    findingsOf: ["secret-store-outage"],
    load: async () => ({ run: (await import("./stores.ts")).list }),
  },
  {
    path: ["secret", "store", "remove"],
    summary: "Forget a store; workloads that name its secrets cannot start again",
    examples: [{ line: "aether secret store remove corp", about: "" }],
    args: [store],
    flags: [{ name: "force", kind: "switch", about: "although workloads name its secrets" }],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./stores.ts")).remove }),
  },
];
