import * as Schema from "effect/Schema";
import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { BackupsKeptUnderName, keptBackupsFields } from "./events.ts";
import { keptBackups } from "./state.ts";

export const keptBackupsNoun = defineNoun({
  ...keptBackups,
  events: [BackupsKeptUnderName],
  commands: [],
  evolve: (_row, { backups, repositories }) => ({ backups, ...(repositories && { repositories }) }),
  // The backups stay in the repository, so a restore of the cluster removes no record of them.
  backup: declaredBackup("kept-backups", Schema.Struct(keptBackupsFields), BackupsKeptUnderName.of, () => []),
});
