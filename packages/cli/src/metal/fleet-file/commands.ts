/** `aether apply`, `aether fleet export`, and the lists of what they declare, as data. */
import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { allOutputs, detach, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";

const listed = [
  {
    noun: "class",
    kind: "classes",
    plural: "node classes",
    example: "worker",
    summary: "Kinds of node: their profile, labels and least hardware",
  },
  { noun: "profile", kind: "profiles", plural: "install profiles", example: "debian", summary: "What is installed on machines" },
  {
    noun: "disk-policy",
    kind: "diskPolicies",
    plural: "disk policies",
    example: "ssd",
    summary: "Which disk gets the system, and what is wiped",
  },
  { noun: "network", kind: "networks", plural: "networks", example: "lab", summary: "How installed machines are connected" },
] as const;
export type Listed = (typeof listed)[number];

export const listedKind = (noun: string): Listed["kind"] | undefined => listed.find((each) => each.noun === noun)?.kind;

export const fleetFileGroups: readonly Group[] = [
  { path: ["fleet"], summary: "What fleet files declare: classes, profiles, networks, enrollment" },
  ...listed.map(({ noun, summary }) => ({ path: ["fleet", noun], summary })),
];

export const fleetFileCommands: readonly CommandSpec[] = [
  {
    path: ["apply"],
    summary: "Apply workload, blueprint, fleet and cluster files",
    about:
      "A file's keys tell its kind. Cluster and fleet files are applied first. Workload\n" +
      "files and blueprints follow in their order, as by `aether run` and `aether deploy`,\n" +
      "up to the first that fails; with -o json each prints its own result.\n" +
      "Fleet files (docs/guides/metal/fleet-files.md) are planned together and applied all at once. It\n" +
      "asks before it removes objects, displaces workloads, or records your consent to\n" +
      "wipe disks. A folder, and - for standard input, hold only fleet and cluster files.",
    examples: [
      { line: "aether apply db.toml blueprint.toml", about: "a workload, then an application" },
      { line: "aether apply fleet.toml --dry-run", about: "the changes and their revision" },
      { line: "aether apply fleet.toml --revision 5f3a9c1e5f3a9c1e", about: "exactly those, or nothing" },
      { line: "aether apply fleet/ --prune", about: "also removes what no file has" },
    ],
    args: [{ name: "file", flag: "file", about: "a file, a folder, or - for standard input", many: true, completion: "file" }],
    flags: [
      {
        name: "file",
        short: "f",
        kind: "text",
        placeholder: "FILE|DIR",
        about: "a file, a folder of files, or - for standard input",
        many: true,
        completion: "file",
      },
      { name: "dry-run", kind: "switch", about: "print the plan; change nothing" },
      text("revision", "REVISION", "apply only the plan that a dry run printed; do not ask"),
      { name: "prune", kind: "switch", about: "remove the objects, pools too, that the files do not have" },
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      { ...detach, about: "do not follow workloads and deployments" },
      timeout("how long to follow a workload, a deployment or a member without progress"),
    ],
    outputs: tableAndJson,
    load: () => import("./apply-files.ts"),
  },
  {
    path: ["fleet", "export"],
    summary: "Print all declared objects as a fleet file",
    examples: [
      { line: "aether fleet export > fleet.toml", about: "applying it changes nothing" },
      { line: "aether fleet export --cluster > cluster.toml", about: "without its secrets" },
      { line: "aether fleet export --format nix", about: "an attribute set" },
      { line: "aether fleet export --schema", about: "JSON Schema, for editors" },
    ],
    args: [],
    flags: [
      {
        name: "format",
        kind: "text",
        placeholder: "FORMAT",
        about: "toml (default), json or nix",
        completion: ["toml", "json", "nix"],
      },
      { name: "cluster", kind: "switch", about: "print the cluster's own file instead, as its log has it" },
      { name: "schema", kind: "switch", about: "print the JSON Schema of fleet files; needs no cluster" },
    ],
    outputs: tableAndJson,
    load: () => import("./export.ts"),
  },
  ...listed.flatMap((each): CommandSpec[] => [
    {
      path: ["fleet", each.noun, "list"],
      summary: `Show the ${each.plural} and how many machines use them`,
      examples: [{ line: ["aether", "fleet", each.noun, "list"].join(" "), about: "" }],
      args: [],
      flags: [],
      outputs: allOutputs,
      load: async () => ({ run: (await import("./objects.ts")).list(each) }),
    },
    {
      path: ["fleet", each.noun, "show"],
      summary: `Show all keys of one of the ${each.plural}, and what uses it`,
      examples: [{ line: ["aether", "fleet", each.noun, "show", each.example].join(" "), about: "" }],
      args: [{ name: "name", about: "its name", completion: each.noun }],
      flags: [],
      outputs: tableAndJson,
      load: async () => ({ run: (await import("./objects.ts")).show(each) }),
    },
  ]),
];
