/** The depot's part of `aether bundle …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, file, nodeArgument, tableAndJson, text, yes } from "../../base/terminal/flags.ts";

const bundle = { name: "bundle", about: "ROLE for its newest, ROLE:VERSION, or 12 digits of its id" };

export const depotCommands: readonly CommandSpec[] = [
  {
    path: ["bundle", "push"],
    summary: "Put role bundles into the cluster's depot",
    about:
      "The cluster's signers must have signed them. Only blobs that the members lack\n" +
      "are sent. To resume an interrupted push, run it again.",
    examples: [
      { line: "aether bundle push gnb-1.2.0.role", about: "" },
      { line: "aether bundle push /media/stick/depot", about: "all bundles of a depot's folder" },
    ],
    args: [{ name: "file", about: "a role bundle, or a depot's folder", completion: "file" }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./push.ts"),
  },
  {
    path: ["bundle", "list"],
    summary: "Show the role bundles in the depot",
    examples: [{ line: "aether bundle list gnb", about: "the versions of one role" }],
    args: [{ name: "role", about: "only this role", optional: true }],
    flags: [],
    outputs: allOutputs,
    findingsOf: ["node-role", "role-removal"],
    load: () => import("./list.ts"),
  },
  {
    path: ["bundle", "show"],
    summary: "Show a role bundle in the depot, and who signed it",
    examples: [{ line: "aether bundle show gnb:1.2.0", about: "" }],
    args: [bundle],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  {
    path: ["bundle", "status"],
    summary: "Show which role bundle each node has installed, and its drift",
    examples: [
      { line: "aether bundle status --role gnb", about: "" },
      { line: "aether bundle status mast-7 --watch", about: "follow its installation" },
    ],
    args: [{ ...nodeArgument, about: "one node, with its steps and its drift", optional: true }],
    flags: [
      text("role", "ROLE", "only the nodes of this role"),
      { name: "watch", short: "w", kind: "switch", about: "wait for the node; exit code 1 if it fails" },
    ],
    outputs: allOutputs,
    load: () => import("./status.ts"),
  },
  {
    path: ["bundle", "uninstall"],
    summary: "Remove a node's role from its host",
    about:
      "The host gets back the files and units that it had before. Packages, accounts,\n" +
      "data and files that somebody has changed stay. sshd and the agent keep running.",
    examples: [
      { line: "aether bundle uninstall mast-7", about: "" },
      { line: "aether bundle uninstall mast-7 --role gnb --yes", about: "only if the host has this role" },
    ],
    args: [nodeArgument],
    flags: [
      text("role", "ROLE", "the role to remove (default: the node's)"),
      { name: "detach", kind: "switch", about: "do not wait for the node" },
      yes,
    ],
    outputs: tableAndJson,
    load: () => import("./uninstall.ts"),
  },
  {
    path: ["bundle", "export"],
    summary: "Copy a role bundle from the depot to a folder, as on a stick",
    about: "The folder may hold other bundles. Blobs that it has are not fetched again.",
    examples: [{ line: "aether bundle export gnb --to /media/stick/depot", about: "" }],
    args: [bundle],
    flags: [{ ...file("to", "FOLDER", "a depot's folder; it is made if it is missing"), required: true }],
    outputs: tableAndJson,
    load: () => import("./export.ts"),
  },
  {
    path: ["bundle", "remove"],
    summary: "Remove a role bundle from the depot",
    about:
      "Nodes that have it keep it. Members free the blobs that no other bundle has\nwithin 15 minutes, unless a kept backup names them.",
    examples: [{ line: "aether bundle remove gnb:1.1.0", about: "" }],
    args: [{ ...bundle, about: "ROLE:VERSION, or 12 digits of its id" }],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./remove.ts"),
  },
];
