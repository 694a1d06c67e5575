import * as Schema from "effect/Schema";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { holdRefusal, planOperation } from "../../maintenance/operation/wave-plan.ts";
import { operationFor, upgradeFields, UpgradeReplication } from "./decide.ts";
import { replicationUpgrade } from "./kind.ts";
import { planUpgrade } from "./plan.ts";
import { UpgradeSpec } from "./spec.ts";

const Text = Schema.String;
const PlanShown = named(
  "ReplicationUpgradePlan",
  Schema.Struct({ ...UpgradeSpec.fields, digest: Text, notes: Schema.Array(Text) }),
);
export type UpgradePlanShown = typeof PlanShown.Type;

const names = Schema.optionalKey(Text);
const count = Schema.optionalKey(Count);

export const replicationUpgradeRoutes = routeGroup("replicationUpgrades", "More synchronous copies for DRBD volumes.", {
  plan: route({
    method: "GET",
    path: "/v1/replication-upgrade-plan",
    roles: readers,
    summary: "Which nodes would get copies of which volumes, and the digest of that plan",
    description: "`volumes` and `to` are lists with commas. No node is asked for room.",
    query: { ...consistency, copies: Count, volumes: names, to: names, bytesPerSecond: count, maxLatencyMs: count },
    success: PlanShown,
    read(world, { query: { copies, volumes, to, bytesPerSecond, maxLatencyMs } }) {
      const fields = { copies, volumes: volumes?.split(","), to: to?.split(","), bytesPerSecond, maxLatencyMs };
      const given = JSON.parse(JSON.stringify(fields)) as { readonly copies: number };
      const request = UpgradeReplication.parse(UpgradeReplication.unparsed("00000000", given));
      const plan = "rejected" in request ? request : planUpgrade(world, request);
      if ("rejected" in plan) return plan;
      const operation = planOperation(world, replicationUpgrade, operationFor(plan.spec));
      if ("rejected" in operation) return operation;
      const held = holdRefusal(world, { things: replicationUpgrade.holds?.(plan.spec) ?? [] });
      return held ?? { ...plan.spec, digest: operation.digest, notes: plan.notes };
    },
  }),
  start: route({
    method: "PUT",
    path: "/v1/replication-upgrades/{id}",
    roles: ["operator"],
    summary: "Start the operation that adds the copies; the id is 8 hex digits of the caller's choice",
    description:
      "It waits for the approval of two people. `digest` is the first. `/v1/operations/{id}` shows, approves and cancels it.",
    params: { id: Text },
    payload: Schema.Struct(upgradeFields),
    success: Written,
    command: (_world, { params, payload }) => UpgradeReplication.unparsed(params.id, payload),
  }),
});
