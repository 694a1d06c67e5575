/** The noun `backup-repository` (docs/internals/storage.md). */
import { reviewEach } from "../../../kernel/controller.ts";
import { decoded } from "../../../kernel/declared-backup.ts";
import { defineCommand } from "../../../kernel/define.ts";
import { defineNoun, type BackupCodec } from "../../../kernel/noun.ts";
import { RepositoryName } from "../../job/shapes.ts";
import { BackupRepositoryRecorded, BackupRepositoryRekeyBegun, RepositoryRecord } from "../../repository/events.ts";
import { reviewRepository } from "./review.ts";
import { backupRepositories, type RepositoryRow } from "../../repository/state.ts";

const ReviewBackupRepository = defineCommand({
  type: "ReviewBackupRepository",
  roles: ["member"],
  id: RepositoryName,
  fields: {},
});

const backup: BackupCodec<RepositoryRow> = {
  folder: "backup-repositories",
  v: 1,
  upcast: {},
  wanted: ({ record }) => record,
  observed: ({ retryAt }) => ({ retryAt }),
  row: (wanted, observed) => ({ record: wanted as RepositoryRecord, retryAt: null, ...(observed as object | undefined) }),
  // A restore of the cluster changes no repository, so it only adds the records that are missing.
  restore: (id, now, wanted) =>
    now !== undefined || wanted === undefined
      ? []
      : decoded(RepositoryRecord, wanted, (record) => [BackupRepositoryRecorded.of(id, { record })]),
};

export const backupRepository = defineNoun({
  ...backupRepositories,
  events: [BackupRepositoryRecorded, BackupRepositoryRekeyBegun],
  commands: [
    ReviewBackupRepository.decidedBy((world, { id }, { at, bits }) => ({ events: reviewRepository(world, id, at, bits) })),
  ],
  evolve(row: RepositoryRow | undefined, event): RepositoryRow | undefined {
    return event.type === "BackupRepositoryRecorded"
      ? { record: event.record, retryAt: null }
      : row && { ...row, retryAt: event.retryAt };
  },
  controller: {
    name: "backup-repositories",
    reconcile: (world, wakeup, now) =>
      reviewEach(world, wakeup, [backupRepositories], (id) =>
        reviewRepository(world, id, now, "").length > 0 ? [ReviewBackupRepository.of(id, {})] : [],
      ),
  },
  backup,
});
