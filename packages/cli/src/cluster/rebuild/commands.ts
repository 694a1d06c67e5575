import type { CommandSpec } from "../../base/terminal/command.ts";
import { file, ignoreCheck, tableAndJson, text, texts, timeout, yes } from "../../base/terminal/flags.ts";

export const rebuildCommand: CommandSpec = {
  path: ["cluster", "rebuild"],
  summary: "Rebuild a lost cluster and its data from a recovery file",
  about:
    "Makes a new cluster from the newest backup, restores every volume, and ends when\n" +
    "visitors are served. It asks for the file's passphrase, or takes\n" +
    "AETHER_RECOVERY_PASSPHRASE. It refuses while a member of the old cluster answers.\n" +
    "It exits with 1 if a volume is not back, and with 5 if something is still down.\n" +
    "If interrupted, run it again: no volume is restored twice.",
  examples: [
    { line: "aether cluster rebuild prod.recovery --host delta --host eta --host zeta", about: "on new hosts" },
    { line: "aether cluster rebuild prod.recovery", about: "in the same cloud, or on the same hosts" },
    { line: "aether cluster rebuild prod.recovery --cluster-file gcp.toml", about: "elsewhere" },
  ],
  args: [{ name: "file", about: "what `aether backup recovery-file` wrote", completion: "file" }],
  flags: [
    texts("host", "HOST", "[USER@]ADDRESS of a new machine; repeat for each"),
    file("cluster-file", "FILE", "describes the new place; name, secret and backups stay the old ones"),
    file("from-backup", "SOURCE", "an older commit, or REPO[@COMMIT] in place of the remote"),
    text("ignore-backup", "COMMIT", "go on without this later backup of the old cluster"),
    { name: "without-secrets", kind: "switch", about: "go on although the backup's secrets cannot be read" },
    { name: "dry-run", kind: "switch", about: "show the plan and change nothing" },
    yes,
    ignoreCheck,
    timeout("longest wait in one step"),
  ],
  outputs: tableAndJson,
  load: () => import("./rebuild.ts"),
};
