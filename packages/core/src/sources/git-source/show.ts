/** A git source, as the API gives it. */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { services } from "../../delivery/application/state.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { LastLinesShown } from "../../workloads/placement/failure.ts";
import { ownerships } from "../ownership/state.ts";
import { Commit, Faults, listedMax, Summary } from "./events.ts";
import { driftOf, evaluateCommit, findCommitLines, findHeld, findHeldSecrets, whyStopped } from "./progress.ts";
import { resolveSpec } from "../../old-data/source-pruning.ts";
import { SourceSpec } from "./spec.ts";
import { actorOf, type GitSource, type GitSourceRow } from "./state.ts";

const Since = NullOr(Struct({ text: Text, since: Count }));

const states = ["stopped", "suspended", "unreachable", "refused", "waiting", "new", "progressing", "failed", "healthy"] as const;

export const GitSourceShown = named(
  "GitSource",
  Struct({
    name: Text,
    /** For If-Match. */
    version: Count,
    /** The first of these that holds. */
    state: Schema.Literals(states),
    /** Why it is in that state; empty for `new` and `healthy`. */
    reason: Text,
    spec: SourceSpec,
    /** The owner of its objects, and the actor of its entries. */
    owner: Text,
    objects: Count,
    /** The person on whose access it works. */
    sponsor: NullOr(Text),
    suspended: NullOr(Struct({ by: Text, at: Count, reason: Text, until: NullOr(Count) })),
    fetchFault: Since,
    applied: NullOr(
      Struct({
        commit: Commit,
        at: Count,
        index: Count,
        plan: Summary,
        health: Schema.Literals(["pending", "healthy", "failed"]),
        reason: Text,
        /** The one that `reason` is about, if any. */
        workload: Schema.optionalKey(Text),
        /** Of that workload, or else of the one that has written `lastLines`. */
        fullName: Schema.optionalKey(Text),
        /** Of an instance that keeps it from being healthy. */
        lastLines: Schema.optionalKey(LastLinesShown),
        /** The earlier release runs in that workload again, so `lastLines` are of its previous log. */
        isRolledBackInPlace: Schema.optionalKey(Schema.Literal(true)),
      }),
    ),
    /** The newest commit, if it was refused. */
    refused: NullOr(Struct({ commit: Commit, since: Count, faults: Faults })),
    /** The newest commit, if it waits for an approval that quotes `digest`. */
    waiting: NullOr(
      Struct({
        commit: Commit,
        since: Count,
        plan: Summary,
        reasons: Schema.Array(Text),
        digest: Text,
        /** The ids that the approval must have in `confirmVolumes`. */
        volumes: Schema.optionalKey(Schema.Array(Text)),
        approvedBy: NullOr(Text),
      }),
    ),
    /** Rolled back, and left so until a commit changes its file. */
    held: Schema.Array(Struct({ object: Text, reason: Text })),
    /** How many objects another has changed. `drift` has the first 100. */
    drifted: Count,
    drift: Schema.Array(Struct({ object: Text, by: Text, at: Count, index: Count, command: Text })),
    /** Commit statuses that the forge does not have yet. */
    statusesDue: Count,
    statusFault: Since,
  }),
);
export type GitSourceShown = typeof GitSourceShown.Type;

export function showSource(world: World, source: GitSource, now: number): GitSourceShown {
  const { id: name, row, version } = source;
  const { spec, suspended, fetchFault, blocked, statusFault } = row;
  const owner = actorOf(name, spec).name;
  const drift = driftOf(world, source);
  const applied = showApplied(world, source, now);
  const [state, reason] = findState(row, whyStopped(world, row, now), applied);
  const { pins: _pins, ...gate } = blocked?.gate ?? { pins: [] };
  return {
    name,
    version,
    state,
    reason,
    spec: resolveSpec(world, row),
    owner,
    objects: world.countBy(ownerships, "owner", owner),
    sponsor: row.sponsor?.name ?? null,
    suspended,
    fetchFault,
    applied,
    refused: blocked?.gate === null ? { commit: blocked.commit, since: blocked.since, faults: blocked.faults } : null,
    waiting: blocked !== null && "digest" in gate ? { commit: blocked.commit, since: blocked.since, ...gate } : null,
    held: [...findHeld(world, source), ...findHeldSecrets(world, source)].map(([object, why]) => ({ object, reason: why })),
    drifted: drift.length,
    drift: drift
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .slice(0, listedMax)
      .flatMap(({ id, row: owned }) => (owned.drift === null ? [] : { object: id, ...owned.drift })),
    statusesDue: row.statuses.length,
    statusFault,
  };
}

/** A failure shows at once. Health shows only once it is recorded, because the leader first sees it last. */
function showApplied(world: World, source: GitSource, now: number): GitSourceShown["applied"] {
  const { applied } = source.row;
  if (applied === null) return null;
  const found = evaluateCommit(world, source, applied, now);
  const { commit, at, index, plan, health, reason } = applied;
  if (found.health === "healthy") return { commit, at, index, plan, health, reason };
  const lastLines = findCommitLines(world, source, found);
  const workload = found.workload ?? lastLines?.workload;
  const name = workload === undefined ? {} : fullNameField(world, workload);
  // Lines without a failing workload are a rollback's. In place, a service and its workload have one id.
  const isInPlace = found.workload === undefined && workload !== undefined && world.get(services, workload) !== undefined;
  const lines = { ...(lastLines && { lastLines }), ...(isInPlace && { isRolledBackInPlace: true as const }) };
  return { commit, at, index, plan, ...found, ...name, ...lines };
}

function findState(
  { suspended, fetchFault, blocked }: GitSourceRow,
  stopped: string | null,
  applied: GitSourceShown["applied"],
): readonly [GitSourceShown["state"], string] {
  if (stopped !== null) return ["stopped", stopped];
  if (suspended !== null) return ["suspended", suspended.reason];
  if (fetchFault !== null) return ["unreachable", fetchFault.text];
  if (blocked?.gate === null) return ["refused", blocked.faults[0]?.message ?? ""];
  if (blocked !== null) return ["waiting", blocked.gate.reasons[0] ?? ""];
  if (applied === null) return ["new", ""];
  return [applied.health === "pending" ? "progressing" : applied.health, applied.reason];
}
