import * as Schema from "effect/Schema";
import { defineCommand } from "../../../../kernel/define.ts";
import { matching } from "../../../../kernel/fields.ts";
import { Name } from "../../../../workloads/spec/spec.ts";

const SnapshotId = matching(
  /^[a-z][a-z0-9-]{0,39}\.[\w-]{1,63}\.[a-z0-9](?:[a-z0-9-]{0,30}[a-z0-9])?$/,
  "WORKLOAD.SLOT.NAME, where NAME has 1 to 32 lower-case letters, digits and inner hyphens",
);
const operator = { roles: ["operator"], tenants: "own", id: SnapshotId } as const;
const Flag = Schema.optionalKey(Schema.Boolean);

export const revertFields = { keepDefinition: Flag };
export const cloneFields = { workload: Name, keepTpm: Flag, stopped: Flag, full: Flag };

/** Each answers with `{job}`, the job on the volumes that does the work. */
export const TakeVmSnapshot = defineCommand({ ...operator, type: "TakeVmSnapshot", fields: { isTemplate: Flag } });
export const RevertVm = defineCommand({ ...operator, type: "RevertVm", fields: revertFields });
export const CloneVm = defineCommand({ ...operator, type: "CloneVm", fields: cloneFields });
/** `job` is null if no disk has the snapshot any more. */
export const RemoveVmSnapshot = defineCommand({ ...operator, type: "RemoveVmSnapshot", fields: {} });
