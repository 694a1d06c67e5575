/** The commands that bring a cluster's management to another computer, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { file, tableAndJson, text } from "../../base/terminal/flags.ts";

export const attachCommands: readonly CommandSpec[] = [
  {
    path: ["cluster", "attach"],
    summary: "Manage a cluster and its machines from this computer",
    about:
      "It needs one of: root's login on one member, the recovery file, the cluster secret,\n" +
      "or an admin's context with the vendor's credentials. It needs no quorum. This\n" +
      "computer gets the secret, an admin's certificate under a new name, and the list\n" +
      "of machines. The audit records that name. See docs/handbook/laptop-lost.md.",
    examples: [
      { line: "aether cluster attach --login root@192.0.2.11", about: "over ssh" },
      { line: "aether cluster attach --recovery-file prod.recovery", about: "asks for its passphrase" },
      { line: "aether cluster attach --vendor", about: "in a cloud, as an admin" },
      { line: "aether cluster attach --secret-file secret --endpoint 192.0.2.11:7400", about: "" },
      { line: "aether cluster attach --secret-file secret", about: "the cluster of the current context" },
    ],
    args: [],
    flags: [
      text("login", "USER@ADDRESS", "an ssh login to a member's machine, as root or with sudo"),
      file("secret-file", "FILE", "a file with the cluster secret; - for standard input"),
      file("recovery-file", "FILE", "what `aether backup recovery-file` wrote"),
      { name: "vendor", kind: "switch", about: "use the current context, and your credentials for its cloud" },
      text("name", "NAME", "your name in the audit (your login, with a random suffix)"),
    ],
    outputs: tableAndJson,
    load: () => import("./attach.ts"),
  },
  {
    path: ["cluster", "export"],
    summary: "Print the cluster file as it is in force",
    about: "It has the present size and hosts, and references in place of secrets. One member\nmust answer.",
    examples: [{ line: "aether cluster export > cluster.toml", about: "after a scale, or on a new computer" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./export.ts"),
  },
];
