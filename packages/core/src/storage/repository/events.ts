import * as Schema from "effect/Schema";
import { defineEvent } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { listOf, Timestamp } from "../../kernel/fields.ts";
import { Location, SecretReference } from "../../workloads/spec/backup.ts";
import { setVolumesMax } from "../job/limits.ts";
import { VolumeId } from "../job/shapes.ts";

const first = { level: levelFor("ownRepositories") } as const;

export const RepositoryRecord = Schema.Struct({
  /** That of `[volume_backup]`. The record says nothing about another address. */
  address: Location,
  /**
   * `open`: its owner backs up into it. `closed`: its owner is gone. The shared repository is `password-only` until a change of the password
   * gives it a key for nodes, and `closed` from then on. It is `absent` if the address has none.
   */
  state: Schema.Literals(["open", "closed", "password-only", "absent"]),
  /** The secret that its keys come from. */
  password: SecretReference,
  /** The ids under which it has backups. */
  volumes: listOf(VolumeId, setVolumesMax),
  /** Those of `volumes` whose present data goes back to these backups. */
  heirs: listOf(VolumeId, setVolumesMax),
});
export type RepositoryRecord = typeof RepositoryRecord.Type;

export const BackupRepositoryRecorded = defineEvent({
  ...first,
  type: "BackupRepositoryRecorded",
  fields: { record: RepositoryRecord },
});
/** A job is requested to give it the policy's password. If that fails, the next is due at `retryAt`. */
export const BackupRepositoryRekeyBegun = defineEvent({
  ...first,
  type: "BackupRepositoryRekeyBegun",
  fields: { retryAt: Timestamp },
});
