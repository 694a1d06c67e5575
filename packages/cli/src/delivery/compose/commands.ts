import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";

const file = { kind: "text", placeholder: "FILE", many: true, completion: "file" } as const;
const fileOrFolder = {
  name: "file",
  about: "a Compose file, or its folder (this one)",
  optional: true,
  completion: "file",
} as const;

/** Node.js takes `--env-file` for itself, wherever it stands. */
export const composeFlags: readonly Flag[] = [
  { ...file, name: "override", about: "a further Compose file, laid over the first" },
  { ...file, name: "variables", about: "for a Compose file, in place of .env" },
  { name: "profile", kind: "text", placeholder: "NAME", many: true, about: "also the Compose services of this profile" },
];

export const startEmpty: Flag = {
  name: "start-empty",
  kind: "switch",
  about: "agree that a Compose service starts without the data that it had",
};

export const importSecretsCommand: CommandSpec = {
  path: ["secret", "import"],
  summary: "Store the values of a Compose project, for the blueprint that was imported from it",
  about: "`aether deploy compose.yaml` does that by itself. A value that was set by hand stays.",
  examples: [{ line: "aether secret import compose.yaml", about: "" }],
  args: [fileOrFolder],
  flags: composeFlags,
  outputs: tableAndJson,
  load: () => import("./import-secrets.ts"),
};

export const importComposeCommand: CommandSpec = {
  path: ["import", "compose"],
  summary: "Write a blueprint from a Compose file",
  about:
    "It names what it assumes and what it cannot carry over, and needs no cluster.\n" +
    "To read the settings of the images, it asks their registries, and builds those that have `build`.\n" +
    "To import and deploy in one step: aether deploy compose.yaml.\nSee docs/handbook/compose.md.",
  examples: [
    { line: "aether import compose", about: "this folder's, with its override file" },
    { line: "aether import compose compose.yaml --dry-run", about: "only show it" },
    { line: "aether import compose compose.yaml --override prod.yaml", about: "" },
  ],
  args: [fileOrFolder],
  flags: [
    ...composeFlags,
    { name: "to", kind: "text", placeholder: "FILE", about: "where to write (blueprint.toml beside it)", completion: "file" },
    { name: "offline", kind: "switch", about: "ask no registry and build nothing, so leave out the images' own settings" },
    { name: "dry-run", kind: "switch", about: "show the blueprint; write nothing" },
  ],
  outputs: tableAndJson,
  load: () => import("./import.ts"),
};
