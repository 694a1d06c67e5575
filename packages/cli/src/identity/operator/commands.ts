import type { CommandSpec } from "../../base/terminal/command.ts";
import { accessFile, allOutputs, reason, tableAndJson } from "../../base/terminal/flags.ts";
import { rightsFlags } from "./rights-flags.ts";

export const operatorCommands: readonly CommandSpec[] = [
  {
    path: ["operator", "add"],
    summary: "Give a person or a program access, as one file",
    about:
      "They take the file with `aether context import`. Without --days the certificate lasts a year and renews itself while it is used.",
    examples: [
      { line: "aether operator add oncall", about: "may do everything" },
      { line: "aether operator add auditor --role viewer --days 14", about: "may read, for two weeks" },
      { line: "aether operator add ci --app shop --app 'shop-pr-*'", about: "only for these applications" },
      { line: "aether operator add deploy --tenant shop", about: "only for that tenant" },
      { line: "aether operator add k8s-site --program", about: "for a file that several people can read" },
    ],
    args: [{ name: "name", about: "what the log will call them" }],
    flags: [
      {
        name: "role",
        kind: "text",
        placeholder: "ROLE",
        about: "operator (default) or viewer",
        completion: ["operator", "viewer"],
      },
      { name: "tenant", kind: "text", placeholder: "TENANT", about: "confine them to this tenant, as NAME@TENANT" },
      ...rightsFlags,
      { name: "days", kind: "integer", placeholder: "N", about: "end the access after 1 to 3650 days" },
      { name: "program", kind: "switch", about: "it never counts as one of the two people who approve an operation" },
      accessFile,
    ],
    outputs: tableAndJson,
    load: () => import("./add.ts"),
  },
  {
    path: ["operator", "list"],
    summary: "Show who has access or is logged in, and until when",
    examples: [{ line: "aether operator list -o wide", about: "with the reasons of revocations" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    findingsOf: ["operator"],
    load: () => import("./list.ts"),
  },
  {
    path: ["operator", "revoke"],
    summary: "End somebody's access at once",
    about: "Every member refuses all copies of their certificate and closes their connections. The name can be added again.",
    examples: [{ line: "aether operator revoke oncall --reason 'laptop lost'", about: "" }],
    args: [{ name: "name", about: "a name or account of `aether operator list`" }],
    flags: [reason],
    outputs: tableAndJson,
    load: () => import("./revoke.ts"),
  },
  {
    path: ["operator", "promote"],
    summary: "Make an operator an admin",
    about:
      "Once a cluster has signers, only admins can change them, or reach a member's machine. The certificate stays the same.",
    examples: [{ line: "aether operator promote ada", about: "" }],
    args: [{ name: "name", about: "an operator with an access file" }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./admin.ts"),
  },
  {
    path: ["operator", "demote"],
    summary: "Make an admin an ordinary operator",
    examples: [{ line: "aether operator demote ada", about: "" }],
    args: [{ name: "name", about: "another admin than yourself" }],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./admin.ts"),
  },
];
