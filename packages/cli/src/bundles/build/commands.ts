/** `aether bundle build`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { file, tableAndJson } from "../../base/terminal/flags.ts";
import { keyFlag, toFlag } from "../archive/commands.ts";

export const buildCommand: CommandSpec = {
  path: ["bundle", "build"],
  summary: "Make a role bundle: one file with all that a role needs",
  about:
    "NAME.lock beside NAME.yaml pins every input. With it, each build gives the\nsame bytes. " +
    "Downloads are kept in ~/.cache/aether/role-bundles, which you may\ndelete between builds.",
  examples: [
    { line: "aether bundle build --spec gnb.yaml --key ~/.ssh/id_ed25519", about: "" },
    { line: "aether bundle build --spec roles --to dist --locked", about: "all of a folder" },
    { line: "aether bundle build --spec gnb.yaml --update", about: "with the newest packages" },
  ],
  args: [],
  flags: [
    { ...file("spec", "FILE|DIR", "a role's YAML spec, or a folder of them"), required: true },
    toFlag,
    keyFlag,
    { name: "locked", kind: "switch", about: "fail, with exit code 4, if an input differs from the lock" },
    { name: "update", kind: "switch", about: "resolve every input again" },
    { name: "dry-run", kind: "switch", about: "only check the spec, and that the files it names are there" },
  ],
  outputs: tableAndJson,
  load: () => import("./build.ts"),
};
