import * as Schema from "effect/Schema";
import { defineEvent } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { listOf } from "../../kernel/fields.ts";
import { backupsListedMax } from "../job/limits.ts";
import { BackupId, RepositoryName } from "../job/shapes.ts";

export const keptBackupsFields = {
  backups: listOf(BackupId, backupsListedMax),
  repositories: Schema.optionalKey(listOf(RepositoryName, backupsListedMax)),
};

/** A volume that had been renamed is deleted, and these were its backups. */
export const BackupsKeptUnderName = defineEvent({
  type: "BackupsKeptUnderName",
  level: levelFor("volumeTimelines"),
  fields: keptBackupsFields,
});
