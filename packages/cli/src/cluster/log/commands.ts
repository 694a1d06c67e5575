/** `aether events`, `history` and `audit …`, as data. */
import { nounsByKind } from "@aether/core/internal/workloads/names/words";
import type { CommandSpec, NameSlot } from "../../base/terminal/command.ts";
import { file, from, tableAndJson } from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

/** The name after the noun, as in `workload/shop/db`. */
const namesOfThings: readonly NameSlot[] = (["workload", "volume"] as const).map((kind) => ({
  kinds: [kind],
  within: new RegExp(`(?<=^(?:${nounsByKind[kind].join("|")})/).+`, "g"),
}));

export const logCommands: readonly CommandSpec[] = [
  {
    path: ["events"],
    summary: "Show what happened, entry by entry",
    examples: [
      { line: "aether events", about: "all that the log holds" },
      { line: "aether events --follow", about: "what comes from now on" },
      { line: "aether events --last 20 --follow", about: "the newest 20, then what comes" },
      { line: "aether events --since 10m --for node/n2", about: "ten minutes of one thing" },
      { line: "aether events --from-index 1 --for node/n2 -o json", about: "one entry a line, about one thing" },
    ],
    args: [],
    flags: [
      from,
      { name: "last", kind: "integer", placeholder: "N", about: "begin with the newest N entries" },
      { name: "since", kind: "text", placeholder: "TIME", about: "begin at a time: 10m, 2d, '2026-11-21 12:00' (UTC)" },
      { name: "follow", short: "f", kind: "switch", about: "go on as entries commit, until Ctrl-C" },
      {
        name: "for",
        kind: "text",
        placeholder: "THING",
        about: "only about this thing, node/n2",
        completion: "thing",
        names: namesOfThings,
      },
      { name: "limit", kind: "integer", placeholder: "N", about: "at most so many entries, the oldest first" },
    ],
    outputs: tableAndJson,
    load: () => import("./events.ts"),
  },
  {
    path: ["cluster", "history"],
    summary: "Show all that happened to one thing",
    examples: [
      { line: "aether cluster history node/n2", about: "its whole life" },
      { line: "aether cluster history setting/cpu_warning -o json", about: "one entry a line" },
    ],
    args: [
      { name: "thing", about: "NOUN/ID: node/n2, setting/cpu_warning, cluster/local", completion: "thing", names: namesOfThings },
    ],
    flags: [
      from,
      { name: "limit", kind: "integer", placeholder: "N", about: "at most so many entries, the oldest first" },
      stale,
    ],
    outputs: tableAndJson,
    load: () => import("./history.ts"),
  },
  {
    path: ["cluster", "audit", "verify"],
    summary: "Prove that the log is unbroken and was signed by members",
    about:
      "The entries are fetched and their digests computed here; a signed checkpoint is checked against the cluster's CA. " +
      "With files it verifies an audit sink's copy, and needs no cluster.",
    examples: [
      { line: "aether cluster audit verify", about: "everything that is still held" },
      { line: "aether cluster audit verify --from-index 1 --to-index 500 --member n2", about: "a range, as one member holds it" },
      { line: "aether cluster audit verify /mnt/audit --ca ca.pem", about: "a sink's copy" },
    ],
    args: [{ name: "file", about: "files or folders that a sink has written", optional: true, many: true, completion: "file" }],
    flags: [
      from,
      { name: "to-index", kind: "integer", placeholder: "INDEX", about: "last index wanted" },
      { name: "member", kind: "text", placeholder: "NODE", about: "ask this member for its copy", completion: "node" },
      file("ca", "FILE", "for files: the certificate of the cluster's CA"),
      file("retired-ca", "FILE", "for files: the CAs before it, if the secret was rotated"),
    ],
    outputs: tableAndJson,
    load: () => import("./audit.ts"),
  },
];
