import type { CommandSpec } from "../../base/terminal/command.ts";
import { file, tableAndJson } from "../../base/terminal/flags.ts";

const plain = (verb: "show" | "check" | "remove", summary: string, line: string): CommandSpec => ({
  path: ["cluster", "otlp", verb],
  summary,
  examples: [{ line, about: "" }],
  args: [],
  flags: [],
  outputs: tableAndJson,
  load: async () => ({ run: (await import("./run.ts"))[verb] }),
});

export const otlpCommands: readonly CommandSpec[] = [
  {
    path: ["cluster", "otlp", "set"],
    summary: "Have every member send its metrics to a collector, and check that it takes them",
    about:
      "It replaces the whole setting. The collector must take OTLP over HTTP with JSON. A URL without a path gets /v1/metrics.",
    examples: [
      { line: "aether cluster otlp set http://10.0.0.9:4318", about: "" },
      { line: "aether cluster otlp set https://otel.example --header 'authorization=${secrets:alerts/otlp}'", about: "" },
    ],
    args: [{ name: "url", about: "of the collector" }],
    flags: [
      { name: "every", kind: "duration", placeholder: "TIME", about: "1s to 1h (default 1m)" },
      { name: "header", kind: "text", many: true, placeholder: "NAME=REFERENCE", about: "its value is a secret below alerts/" },
      file("ca", "FILE", "the authority of the collector's certificate"),
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./run.ts")).set }),
  },
  plain("show", "Show where metrics are sent", "aether cluster otlp show"),
  plain("check", "Have one member send its metrics now", "aether cluster otlp check"),
  plain("remove", "Send no more metrics", "aether cluster otlp remove"),
];
