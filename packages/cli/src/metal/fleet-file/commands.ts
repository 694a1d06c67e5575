/** The commands for what fleet files declare, as data. */
import type { Argument, CommandSpec, Flag, Group } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson } from "../../base/terminal/flags.ts";

export const listed = [
  { noun: "class", kind: "classes", plural: "node classes" },
  { noun: "profile", kind: "profiles", plural: "install profiles" },
  { noun: "disk-policy", kind: "diskPolicies", plural: "disk policies" },
  { noun: "network", kind: "networks", plural: "networks" },
] as const;
export type Listed = (typeof listed)[number];

const nouns = listed.map(({ noun }) => noun);
const kindArgument: Argument = { name: "kind", about: nouns.join(", "), completion: nouns };

export const fleetFileGroups: readonly Group[] = [
  { path: ["fleet"], summary: "What fleet files declare: classes, profiles, networks, enrollment" },
];

export const fleetExportFlags: readonly Flag[] = [
  {
    name: "format",
    kind: "text",
    placeholder: "FORMAT",
    about: "toml (default), json or nix",
    completion: ["toml", "json", "nix"],
  },
  { name: "schema", kind: "switch", about: "print the JSON Schema of fleet files; needs no cluster" },
];

export const fleetFileCommands: readonly CommandSpec[] = [
  {
    path: ["fleet", "nix-library"],
    summary: "Copy the Nix library and the NixOS modules into a folder",
    about: "For a flake, or for Nix without Aether. `aether apply FILE.nix` needs no copy.\nSee docs/guides/metal/nix.md.",
    examples: [{ line: "aether fleet nix-library ./aether", about: "again after each upgrade" }],
    args: [{ name: "folder", about: "a new folder, or that of an earlier copy", completion: "file" }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./copy-nix-library.ts"),
  },
  {
    path: ["fleet", "list"],
    summary: "Show the objects of one kind, and how many machines use them",
    examples: [
      { line: "aether fleet list class", about: "kinds of node: their profile, labels and least hardware" },
      { line: "aether fleet list profile", about: "what is installed on machines" },
      { line: "aether fleet list disk-policy", about: "which disk gets the system, and what is wiped" },
      { line: "aether fleet list network", about: "how installed machines are connected" },
    ],
    args: [kindArgument],
    flags: [],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./objects.ts")).list }),
  },
  {
    path: ["fleet", "show"],
    summary: "Show all keys of one object, and what uses it",
    examples: [{ line: "aether fleet show class worker", about: "" }],
    args: [kindArgument, { name: "name", about: "its name", completion: "fleet-object" }],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./objects.ts")).show }),
  },
];
