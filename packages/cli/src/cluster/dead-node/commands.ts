import type { CommandSpec } from "../../base/terminal/command.ts";
import { confirmVolume, ignoreCheck, nodeArgument, reason, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

export const recoverNodeCommand: CommandSpec = {
  path: ["node", "recover"],
  summary: "Bring back what ran on a dead node, from copies and backups",
  about:
    "Takes your word that the node's host is off. Each of its volumes comes back on\n" +
    "another node, from its newest replica or backup. The command shows the plan, asks,\n" +
    "and ends when visitors are served. It deletes no data. It exits with 1 if a volume\n" +
    "is not back, and with 5 if something is still down. If interrupted, run it again.",
  examples: [
    { line: "aether node recover n2 --dry-run", about: "what would come back, and how old it is" },
    { line: "aether node recover n2", about: "serve again on the other nodes" },
    { line: "aether node recover n2 --host admin@192.0.2.14", about: "and give n2 this host" },
  ],
  args: [nodeArgument],
  flags: [
    text("host", "HOST", "then move the member to this host, as `node replace` does"),
    { name: "replace", kind: "switch", about: "the same with a new cloud machine, or the next free host" },
    { name: "dry-run", kind: "switch", about: "show the plan and change nothing" },
    yes,
    reason,
    ignoreCheck,
    confirmVolume,
    timeout("longest wait in one step"),
  ],
  outputs: tableAndJson,
  load: () => import("./recover.ts"),
};
