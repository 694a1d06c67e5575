/** The objects that concern nodes once they run. */
import { labels } from "../../config/toml/keys.ts";
import { LabelKey } from "../../kernel/labels.ts";
import { Pool } from "../../workloads/pool/events.ts";
import { defaultPool } from "../../workloads/pool/state.ts";
import {
  choice,
  defaulted,
  duration,
  faultIf,
  objectName,
  optional,
  table,
  truth,
  whole,
  withCheck,
  type Value,
} from "./keys.ts";
import { classesKey } from "./host-deployment.ts";

const factor: Value<number> = {
  schema: Pool.fields.cpuOvercommit,
  rule: "a number from 1 to 100",
  json: { type: "number", minimum: 1, maximum: 100 },
};
const weight = (name: keyof Pool["weights"]) => defaulted(whole(0, 100), defaultPool.weights[name], "50", `Of free ${name}.`);

/** The rows of the noun `pool`, as a file has them. */
export const pool: Value<Pool> = table({
  selector: defaulted(
    labels,
    {},
    '{ rack = "r7" }',
    "Nodes of the default pool with all these labels are members, besides those that name the pool.",
  ),
  cpuOvercommit: defaulted(factor, defaultPool.cpuOvercommit, "1", "Cores reserved for each real one."),
  memoryOvercommit: defaulted(factor, defaultPool.memoryOvercommit, "1.2", "The same for memory."),
  balloonOvercommit: defaulted(factor, defaultPool.balloonOvercommit, "2", "The same for machines with a balloon."),
  hostReservePercent: defaulted(whole(0, 90), defaultPool.hostReservePercent, "5", "Kept for the node itself."),
  weights: defaulted(
    withCheck(table({ cpu: weight("cpu"), memory: weight("memory"), disk: weight("disk") }), ({ cpu, memory, disk }) =>
      faultIf(cpu + memory + disk === 0, [], "all weights are 0", "raise one"),
    ),
    {},
    "{ cpu = 60, memory = 40, disk = 0 }",
    "What counts in a bid.",
  ),
  preemption: defaulted(truth, defaultPool.preemption, "true", "Higher priorities stop lower ones."),
  biddersMax: defaulted(whole(1, 10_000), defaultPool.biddersMax, "64", "Nodes that one auction asks."),
  fenceAfterMs: defaulted(duration(0), `${defaultPool.fenceAfterMs / 1_000}s`, '"2m"', "From suspecting a node to fencing it."),
  fenceGuardNodes: defaulted(
    whole(1, 100_000),
    defaultPool.fenceGuardNodes,
    "5",
    "No node is fenced while at least so many are silent,",
  ),
  fenceGuardPercent: defaulted(
    whole(0, 100),
    defaultPool.fenceGuardPercent,
    "50",
    "and these are more than this share of the pool.",
  ),
  whenCutOff: optional(choice("stop", "run"), '"run"', "What singletons do [without members](../guides/fencing/cut-off.md)."),
  rebalanceEveryMs: optional(
    { ...duration(0), schema: Pool.fields.rebalanceEveryMs.schema, rule: "a time from 1m to 7d" },
    '"15m"',
    "The leader [rebalances](../guides/workloads/migration.md) its machines so often.",
  ),
  rebalanceGainMin: optional(whole(1, 1_000), "100", "The least that such a move must gain in its bid."),
  rebalanceMovesMax: optional(whole(1, 5), "2", "The most moves each time."),
});

const labelKey: Value<string> = { schema: LabelKey, rule: "node, or the key of a node label", json: { type: "string" } };

export const servicePolicy = table({
  workloads: defaulted(labels, {}, '{ tier = "database" }', "It holds for workloads with all these labels. Empty: for all."),
  tenant: optional(objectName, '"shop"', "And only for those of this tenant."),
  classes: classesKey("They run only on these classes. A workload may narrow the list."),
  labels: defaulted(labels, {}, '{ disk = "ssd" }', "They run only on nodes with all these labels."),
  notLabels: defaulted(labels, {}, '{ rack = "r7" }', "They run on no node with one of these labels."),
  spread: optional(labelKey, '"failure-domain"', "The `spread` of a service that has none of its own."),
});
export type ServicePolicy = typeof servicePolicy.schema.Type;
