/** Fences as the API shows them (docs/internals/fencing.md). */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { Fencing } from "../levels/events.ts";
import { FenceLevel, FenceLevelType } from "../../cluster/fence-levels/levels.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { contacts } from "../../cluster/member/transitions.ts";
import { Progress } from "../../workloads/placement/fence-progress.ts";
import { Cause, Closure, Hold, Prover } from "./events.ts";
import { fenceStates } from "./transitions.ts";

export const FenceShown = named(
  "Fence",
  Struct({
    node: Text,
    version: Count,
    /** `none`: the node has never had a fence. */
    state: Schema.Literals([...fenceStates, "none"]),
    since: NullOr(Count),
    cause: NullOr(Cause),
    because: NullOr(Text),
    requested: NullOr(Struct({ index: Count, at: Count, by: Text })),
    contact: Schema.Literals(contacts),
    pool: NullOr(Text),
    ...Progress.fields,
    hold: NullOr(Struct({ hold: Hold, evidence: Text })),
    /** The level that is being tried. */
    level: NullOr(FenceLevelType),
    nextTryAt: NullOr(Count),
    rounds: Count,
    failures: Schema.Array(Struct({ level: FenceLevelType, evidence: Text })),
    proof: NullOr(Struct({ by: Prover, evidence: Text, at: Count })),
    closed: NullOr(Closure),
    /** The instances that cannot start elsewhere without a proof. */
    instances: Schema.Array(Text),
    /** Singletons wait for an operator to confirm that an earlier host of this name is off. */
    earlierBox: Schema.Boolean,
    /** Singletons that may still run there, because the proof is by the lease. */
    runsOn: Schema.optionalKey(Schema.Array(Text)),
  }),
);
export type FenceShown = typeof FenceShown.Type;

export const FenceLevelsShown = named(
  "FenceLevels",
  Struct({
    node: Text,
    /** Those in effect. */
    levels: Schema.Array(FenceLevel),
    declared: Schema.Boolean,
    /** Levels were declared for an earlier host of this name, and are ignored. */
    outdated: Schema.Boolean,
    /** The positions in `levels`, from 0, of the fence devices that may be another host's. Absent when there is none. */
    unverified: Schema.optionalKey(Schema.Array(Count)),
    lock: Fencing.fields.lock,
    watchdog: NullOr(Struct({ timeoutMs: Count, virtual: Schema.Boolean })),
  }),
);
export type FenceLevelsShown = typeof FenceLevelsShown.Type;
