import * as Schema from "effect/Schema";
import { Labels } from "../../kernel/labels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between } from "../../kernel/fields.ts";

const Factor = Schema.Finite.check(Schema.isBetween({ minimum: 1, maximum: 100 }, { expected: "a number from 1 to 100" }));
const Weight = between(0, 100);

export const Pool = Schema.Struct({
  /** Nodes of the default pool that have all these labels are its members. Empty: only the nodes that name it. */
  selector: Labels,
  cpuOvercommit: Factor,
  memoryOvercommit: Factor,
  balloonOvercommit: Factor,
  hostReservePercent: between(0, 90),
  weights: Schema.Struct({ cpu: Weight, memory: Weight, disk: Weight }).check(
    Schema.makeFilter(({ cpu, memory, disk }) => (cpu + memory + disk > 0 ? undefined : "Expected one weight above 0")),
  ),
  preemption: Schema.Boolean,
  /** How many nodes one auction asks at most. */
  biddersMax: between(1, 10_000),
  /** From the suspicion of a node to the first level of its fence. */
  fenceAfterMs: between(0, 86_400_000),
  /** While at least so many nodes, and more than this share, are silent, none is fenced. */
  fenceGuardNodes: between(1, 100_000),
  fenceGuardPercent: between(0, 100),
  /** What singletons that could move do without a lease, unless their template says. Left out: "auto". */
  whenCutOff: Schema.optionalKey(Schema.Literals(["auto", "stop", "run"])),
  /** With an interval the leader rebalances the pool by itself, by live migrations only. */
  rebalanceEveryMs: Schema.optionalKey(between(60_000, 7 * 86_400_000)),
  rebalanceGainMin: Schema.optionalKey(between(1, 1_000)),
  rebalanceMovesMax: Schema.optionalKey(between(1, 5)),
});
export type Pool = typeof Pool.Type;

export const PoolSet = defineEvent({ type: "PoolSet", fields: { pool: Pool } });
export const PoolRemoved = defineEvent({ type: "PoolRemoved", fields: {} });

export const poolEvents = [PoolSet, PoolRemoved];
export type PoolEvent = EventOf<(typeof poolEvents)[number]>;
