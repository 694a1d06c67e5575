/** `aether cluster audit sink …`, as data. */
import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { detach, duration, file, tableAndJson, texts, timeout, yes } from "../../base/terminal/flags.ts";

export const sinkGroup: Group = {
  path: ["cluster", "audit", "sink"],
  summary: "Send the audit chain to a file, syslog or HTTPS",
};

const name = { name: "name", about: "of the sink" };

export const sinkCommands: readonly CommandSpec[] = [
  {
    path: [...sinkGroup.path, "set"],
    summary: "Add or change a sink, and wait until it has the log",
    about: "It replaces all settings of the sink. A new sink gets all that the log holds; a changed one goes on where it was.",
    examples: [
      { line: "aether cluster audit sink set archive /mnt/audit", about: "a folder on each member" },
      { line: "aether cluster audit sink set siem tls://logs.example:6514 --gate", about: "syslog over TLS" },
      { line: "aether cluster audit sink set hub https://audit.example/in --ca ca.pem", about: "" },
    ],
    args: [name, { name: "target", about: "/FOLDER, tls://HOST[:PORT] or https://HOST/PATH" }],
    flags: [
      duration("max-lag", "it lags when an entry has waited this long (default 5m)"),
      { name: "gate", kind: "switch", about: "risky operations wait while it lags" },
      file("ca", "FILE", "the authority of the server's certificate"),
      texts("header", "NAME=REFERENCE", "for HTTPS; its value is a secret below alerts/"),
      { name: "client-certificate", kind: "switch", about: "for syslog: show the member's certificate" },
      timeout("for the sink to catch up (default 2m)"),
      detach,
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./sinks.ts")).set }),
  },
  {
    path: [...sinkGroup.path, "list"],
    summary: "Show the sinks, and how far each has got",
    examples: [{ line: "aether cluster audit sink list", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    findingsOf: ["audit-sink"],
    load: async () => ({ run: (await import("./sinks.ts")).list }),
  },
  {
    path: [...sinkGroup.path, "remove"],
    summary: "Send no more to a sink; what it has stays there",
    examples: [{ line: "aether cluster audit sink remove siem", about: "" }],
    args: [name],
    flags: [yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./sinks.ts")).remove }),
  },
];
