import type { CommandSpec } from "../../base/terminal/command.ts";
import { confirmVolume, detach, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";
import { composeFlags, startEmpty } from "../../delivery/compose/commands.ts";
import { confirmCopy, copyName, files, planFlags, stage } from "../../sources/plan-flags.ts";

export const applyCommands: readonly CommandSpec[] = [
  {
    path: ["apply"],
    summary: "Apply files of every kind, all or nothing",
    about:
      "A file's keys tell its kind. It shows one plan, and whether new instances would\n" +
      "find nodes, and commits all changes in one entry. Only a cluster's own file is\n" +
      "applied apart, before the others. It asks before it removes objects, displaces\n" +
      "workloads, or records your consent to wipe disks. --prune removes only what the\n" +
      "--owner has; without one it is for files of nothing but pools and machines.\n" +
      "See docs/guides/sources/apply.md.",
    examples: [
      { line: "aether apply db.toml blueprint.toml", about: "a workload and an application" },
      { line: "aether apply compose.yaml", about: "a Compose file is read only if it is named" },
      { line: "aether apply live/ --dry-run", about: "the changes and their revision" },
      { line: "aether apply live/ --revision 5f3a9c1e5f3a9c1e", about: "exactly those, or nothing" },
      { line: "aether apply live/ --owner ci --prune", about: "also removes what no file has" },
    ],
    args: [files],
    flags: [
      { name: "dry-run", kind: "switch", about: "print the plan; change nothing" },
      text("revision", "REVISION", "apply only the plan that a dry run printed; do not ask"),
      ...planFlags,
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
      confirmCopy,
      confirmVolume,
      startEmpty,
      { ...detach, about: "do not follow workloads and deployments" },
      timeout("how long to follow a workload, a deployment or a member without progress"),
    ],
    outputs: tableAndJson,
    load: () => import("./files.ts"),
  },
  {
    path: ["diff"],
    summary: "Show what applying files would change, or what has changed since a time",
    about:
      "It changes and uploads nothing. The exit code is 0 without differences, and 6 with\n" +
      "any. Every other code is an error. With --from it takes no files, and compares two\n" +
      "moments of the cluster: definitions, secrets, nodes, operations and alerts.",
    examples: [
      { line: "aether diff live/", about: "" },
      { line: "aether diff live/ --owner ci --prune -o json", about: "for a pull request" },
      { line: "aether diff --from 2h", about: "what has changed in the last two hours" },
      { line: "aether diff --from '2026-11-21 14:00' --to '2026-11-21 14:05'", about: "times are UTC" },
    ],
    args: [{ ...files, optional: true }],
    flags: [
      ...planFlags,
      text("from", "TIME", "compare the cluster at this time: 10m, 2d, '2026-11-21 12:00'"),
      text("to", "TIME", "with the cluster at this time (now)"),
    ],
    outputs: tableAndJson,
    load: () => import("./diff.ts"),
  },
  {
    path: ["validate"],
    summary: "Check files of every kind without a cluster",
    about: "What depends on a cluster, such as its nodes and artifacts, is checked by\n`aether diff`.",
    examples: [
      { line: "aether validate live/", about: "" },
      { line: "aether validate --schema blueprint > blueprint.schema.json", about: "for editors" },
    ],
    args: [{ ...files, optional: true }],
    flags: [
      stage,
      copyName,
      ...composeFlags,
      {
        ...text("schema", "KIND", "print the JSON Schema of workload, blueprint, fleet or cluster"),
        completion: ["workload", "blueprint", "fleet", "cluster"],
      },
    ],
    outputs: tableAndJson,
    load: () => import("./validate.ts"),
  },
];
