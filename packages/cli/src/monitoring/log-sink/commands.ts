/** `aether cluster log-sink …`, as data. */
import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { detach, duration, file, tableAndJson, text, texts, yes } from "../../base/terminal/flags.ts";

export const logSinkGroup: Group = { path: ["cluster", "log-sink"], summary: "Send the logs of all workloads by OTLP or syslog" };

const name = { name: "name", about: "of the sink" };

export const logSinkCommands: readonly CommandSpec[] = [
  {
    path: [...logSinkGroup.path, "set"],
    summary: "Add or change a sink, and check that the nodes reach it",
    about:
      "Only an admin may. It replaces all settings of the sink. A new sink gets all that the nodes keep; a changed one goes on " +
      "where it was. OTLP goes over HTTP with protobuf, and a URL without a path gets /v1/logs.",
    examples: [
      { line: "aether cluster log-sink set collector http://10.0.0.9:4318", about: "OTLP" },
      { line: "aether cluster log-sink set central tls://logs.example:6514 --ca ca.pem", about: "syslog over TLS" },
      {
        line: "aether cluster log-sink set hosted https://otel.example --header 'authorization=${secrets:log-sinks/hosted}'",
        about: "",
      },
    ],
    args: [name, { name: "target", about: "http://… or https://… for OTLP; tls://HOST[:PORT] or tcp://HOST[:PORT] for syslog" }],
    flags: [
      duration("max-lag", "it lags when a line has waited this long (default 5m)"),
      file("ca", "FILE", "the authority of the server's certificate"),
      texts("header", "NAME=REFERENCE", "for OTLP; its value is a secret below log-sinks/"),
      { name: "client-certificate", kind: "switch", about: "for tls://: show the agent's certificate" },
      detach,
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./run.ts")).set }),
  },
  {
    path: [...logSinkGroup.path, "list"],
    summary: "Show the sinks, and the nodes that are behind",
    examples: [{ line: "aether cluster log-sink list", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    findingsOf: ["log-sink"],
    load: async () => ({ run: (await import("./run.ts")).list }),
  },
  {
    path: [...logSinkGroup.path, "check"],
    summary: "Have nodes send a line to a sink now",
    examples: [{ line: "aether cluster log-sink check central", about: "" }],
    args: [name],
    flags: [{ ...text("node", "NAME", "only this node (default: up to 20, first those that are behind)"), completion: "node" }],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./run.ts")).check }),
  },
  {
    path: [...logSinkGroup.path, "remove"],
    summary: "Send no more to a sink; what it has stays there",
    examples: [{ line: "aether cluster log-sink remove central", about: "" }],
    args: [name],
    flags: [yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./run.ts")).remove }),
  },
];
