/**
 * A key opens its repository also after the last file has stopped naming it, and the repository may hold the backups of several
 * applications. So the cluster remembers each key for good, and no scope gets one by its folder (../scope/secrets.ts).
 */
import * as Schema from "effect/Schema";
import { deployments } from "../../delivery/deployment/state.ts";
import { nothing } from "../../kernel/command.ts";
import { changedIds, type Controller, type Wakeup } from "../../kernel/controller.ts";
import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineCommand } from "../../kernel/define.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { Table, World } from "../../kernel/world.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import { repositorySecretsOf, type BackupPolicy } from "../../workloads/spec/backup.ts";
import { defaultPolicyOf } from "../../workloads/spec/default-backup.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { BackupKeyRecorded } from "./events.ts";
import { backupKeys } from "./state.ts";

const RecordBackupKey = defineCommand({ type: "RecordBackupKey", roles: ["member"], id: SecretPath, fields: {} });

const controller: Controller = {
  name: "backup-keys",
  reconcile(world, wakeup) {
    const policies = [
      defaultPolicyOf(world),
      ...listChanged(world, wakeup, workloads).flatMap(({ spec, staged }) => [policyOf(spec), policyOf(staged?.spec)]),
      ...listChanged(world, wakeup, deployments).map(({ release }) => policyOf(release.spec)),
    ];
    return listUnrecordedKeys(world, policies).map((path) => RecordBackupKey.of(path, {}));
  },
};

export const backupKey = defineNoun({
  ...backupKeys,
  events: [BackupKeyRecorded],
  commands: [
    RecordBackupKey.decidedBy((world, { id }) =>
      world.get(backupKeys, id) === undefined ? { events: [BackupKeyRecorded.of(id, {})] } : nothing,
    ),
  ],
  evolve: () => ({}),
  controller,
  // A restore of an earlier moment does not undo the backups that were made since.
  backup: declaredBackup(
    "backup-keys",
    Schema.Struct({}),
    (id) => BackupKeyRecorded.of(id, {}),
    () => [],
  ),
});

/** A path without a folder needs no record, because it is no application's. */
export function listUnrecordedKeys(world: World, policies: readonly (BackupPolicy | undefined)[]): readonly string[] {
  const paths = new Set(policies.flatMap((policy) => (policy === undefined ? [] : repositorySecretsOf(policy, null))));
  return [...paths].filter((path) => path.includes("/") && world.get(backupKeys, path) === undefined).toSorted();
}

/** A tenant's keys lie in the tenant's folder, which no scope has. */
const policyOf = (spec: WorkloadSpec | null | undefined): BackupPolicy | undefined =>
  spec?.tenant === undefined ? spec?.backup : undefined;

function listChanged<Row>(world: World, wakeup: Wakeup, table: Table<Row>): readonly Row[] {
  const changed = changedIds(wakeup, table.name).flatMap((id) => world.get(table, id) ?? []);
  return Array.from(wakeup.sweep ? world.all(table) : changed, ({ row }) => row);
}
