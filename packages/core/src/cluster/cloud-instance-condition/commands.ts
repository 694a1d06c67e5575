/** What the leader reports of the cloud machines as a whole. The id is the cluster's name. */
import { defineCommand } from "../../kernel/define.ts";
import { ClusterName } from "../../kernel/fields.ts";
import { ConditionArea, reconciled, targetsWanted, conditionFields } from "./events.ts";

const member = { roles: ["member"], id: ClusterName } as const;

export const RaiseInstanceCondition = defineCommand({
  ...member,
  type: "RaiseInstanceCondition",
  fields: conditionFields,
});
export const ResolveInstanceCondition = defineCommand({
  ...member,
  type: "ResolveInstanceCondition",
  fields: { area: ConditionArea },
});
export const WantTargets = defineCommand({ ...member, type: "WantTargets", fields: targetsWanted });
/** Refused: `stale` when other targets are wanted by now. */
export const RecordTargets = defineCommand({ ...member, type: "RecordTargets", fields: reconciled });
