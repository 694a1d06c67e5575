/** The start of a replication upgrade. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { OperationId } from "../../maintenance/operation/events.ts";
import type { Kind } from "../../maintenance/operation/kind.ts";
import { startOperation, type OperationRequest } from "../../maintenance/operation/wave-plan.ts";
import { replicationUpgrade } from "./kind.ts";
import { planUpgrade } from "./plan.ts";
import { UpgradeRequest, type UpgradeSpec } from "./spec.ts";

/** `digest`: of the plan that the person has seen. It counts as the first of the two approvals. */
export const upgradeFields = { ...UpgradeRequest.fields, digest: Schema.optionalKey(text(64)) };
export const UpgradeReplication = defineCommand({
  type: "UpgradeReplication",
  roles: ["operator"],
  id: OperationId,
  fields: upgradeFields,
});

/** One node at a time, so that one volume at a time is copied. */
export const operationFor = (spec: UpgradeSpec): OperationRequest<UpgradeSpec> => ({
  spec,
  targets: spec.volumes.map(({ from }) => ({ node: from })),
  policy: { waves: [] },
});

const upgradeRule = UpgradeReplication.decidedBy((world, { id, digest, ...request }) => {
  const plan = planUpgrade(world, request);
  return "rejected" in plan ? plan : startOperation(world, replicationUpgrade, id, { ...operationFor(plan.spec), digest });
});

export const replicationUpgradeKind: Kind<UpgradeSpec> = { ...replicationUpgrade, rules: [upgradeRule] };
