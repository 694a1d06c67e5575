import * as Schema from "effect/Schema";
import { defineCommand } from "../../../../kernel/define.ts";
import { listOf, matching, NodeName } from "../../../../kernel/fields.ts";
import { Repository } from "../../../../workloads/spec/backup.ts";
import { Name, Template, WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { BackupId, lossConsentFields } from "../../../job/shapes.ts";

const optional = Schema.optionalKey;
const Instance = matching(/^[a-z][a-z0-9-]{0,39}\.[\w-]{1,63}$/, "WORKLOAD.SLOT");
const operator = { roles: ["operator"], tenants: "own" } as const;

const sourceFields = {
  backup: BackupId,
  /** The names of the disks that the backup has. Default: all of the definition's. */
  names: optional(listOf(Name, 64)),
  node: optional(NodeName),
};
/** `template`: the backup's. Without it the machine keeps its definition. */
export const restoreFields = { ...sourceFields, template: optional(Template), ...lossConsentFields };
/** `from`: the instance of which the backup was made. `definition`: the backup's. */
export const restoreAsFields = { ...sourceFields, from: Instance, definition: WorkloadSpec, stopped: optional(Schema.Boolean) };
export const drillFields = { backup: optional(BackupId) };
export const openFields = { repository: Repository, tenant: optional(Name) };

/** These four answer with `{job}`, the job on the volumes that does the work. */
export const BackUpVm = defineCommand({ ...operator, type: "BackUpVm", id: Instance, fields: {} });
export const RestoreVm = defineCommand({ ...operator, type: "RestoreVm", id: Instance, fields: restoreFields });
/** Tests a backup, by default the newest: a node boots a copy of it without a network, checks the guest, and deletes the copy. */
export const DrillVm = defineCommand({ ...operator, type: "DrillVm", id: Instance, fields: drillFields });
/** Its id is the name of the new workload. */
export const RestoreVmAs = defineCommand({ ...operator, type: "RestoreVmAs", id: Name, fields: restoreAsFields });
/**
 * Makes a repository readable that no workload names. Jobs reach a repository only through a volume, so this declares a stopped
 * workload that names it. Its id is that workload's name. It answers with `{volume}`, the volume on which to request the jobs.
 */
export const OpenVmRepository = defineCommand({ type: "OpenVmRepository", roles: ["operator"], id: Name, fields: openFields });

const SnapshotId = matching(
  /^[a-z][a-z0-9-]{0,39}\.[\w-]{1,63}\.[a-z0-9](?:[a-z0-9-]{0,30}[a-z0-9])?$/,
  "WORKLOAD.SLOT.NAME, where NAME has 1 to 32 lower-case letters, digits and inner hyphens",
);
const ofSnapshot = { ...operator, id: SnapshotId } as const;
const Flag = optional(Schema.Boolean);

export const revertFields = { keepDefinition: Flag };
/** `workload`: the clone's name. `full`: the clone gets a copy of all data, and shares no blocks with its source. */
export const cloneFields = { workload: Name, keepTpm: Flag, stopped: Flag, full: Flag };

// Each of the following answers with `{job}`, the job on the volumes that does the work.

/** `isTemplate`: the node prepares the snapshot as a base for clones, so that they are made without a copy of its data. */
export const TakeVmSnapshot = defineCommand({ ...ofSnapshot, type: "TakeVmSnapshot", fields: { isTemplate: Flag } });
export const RevertVm = defineCommand({ ...ofSnapshot, type: "RevertVm", fields: revertFields });
export const CloneVm = defineCommand({ ...ofSnapshot, type: "CloneVm", fields: cloneFields });
/** `job` is null if no disk has the snapshot any more. */
export const RemoveVmSnapshot = defineCommand({ ...ofSnapshot, type: "RemoveVmSnapshot", fields: {} });
