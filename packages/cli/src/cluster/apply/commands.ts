import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, tableAndJson, timeout } from "../../base/terminal/flags.ts";

export const applyCommand: CommandSpec = {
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
    {
      name: "revision",
      kind: "text",
      placeholder: "REVISION",
      about: "apply only the plan that a dry run printed; do not ask",
    },
    { name: "prune", kind: "switch", about: "remove the objects, pools too, that the files do not have" },
    { name: "yes", short: "y", kind: "switch", about: "do not ask" },
    { ...detach, about: "do not follow workloads and deployments" },
    timeout("how long to follow a workload, a deployment or a member without progress"),
  ],
  outputs: tableAndJson,
  load: () => import("./files.ts"),
};
