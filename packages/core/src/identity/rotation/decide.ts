/** The rules of a rotation: it advances on receipts alone. */
import { theCluster } from "../../cluster/cluster/state.ts";
import { takeBudget } from "../../cluster/disruption/state.ts";
import { reject, nothing, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { loginActorRefusal } from "../operator/decide.ts";
import { OperatorRevoked } from "../operator/events.ts";
import { operatorOf, actorRefusal } from "../../cluster/cluster/access.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { awaitsBudget, findPendingHolders, isHeld } from "./holders.ts";
import { hasReceipt, isBeyondReach, lastRotation, overlapUntil, runningRotation } from "./state.ts";
import { rotationTransitions } from "./transitions.ts";
import { suspendTrustRules } from "../operator/trust-rules.ts";

/** The most people that one entry revokes. */
const revokedMax = 1_000;
/**
 * How long the phase `retiring` holds the disruption budget. Members close their connections 2 s into it; one that takes longer than this
 * may need a restart.
 */
const retiringMs = 60_000;
const statusHint = "see: aether cluster rotate-secret --status";
const noneRuns = reject("conflict", "no rotation of the cluster secret is running", statusHint);

function decideStart(world: World, command: typeof commands.StartRotation.Type, context: DecideContext): Decision {
  const { id, previous, previousKeyId, next, overlapMs } = command;
  const running = runningRotation(world);
  if (running?.next.pin === next.pin) return nothing;
  if (running !== undefined) return reject("conflict", `${running.by} is rotating to another secret`, statusHint);
  if ([previous, ...(lastRotation(world)?.retired ?? [])].some(({ pin }) => pin === next.pin))
    return reject("conflict", "the cluster has, or once had, this secret", "give another one, or none to have one generated");
  // Only the person in `by` is sure to keep access, and a login is not moved to the new CA.
  const refusal = actorRefusal(world, context) ?? loginActorRefusal(context, "rotate the cluster secret");
  return refusal ?? { events: [events.RotationStarted.of(id, { previous, previousKeyId, next, overlapMs })] };
}

function decideEndOverlap(world: World, { id }: typeof commands.EndRotationOverlap.Type, context: DecideContext): Decision {
  const { actor, at } = context;
  const row = runningRotation(world);
  const ended = { events: [events.RotationOverlapEnded.of(id, {})] };
  if (actor.role === "member") return row !== undefined && at >= (overlapUntil(row) ?? Infinity) ? ended : nothing;
  if (row === undefined) return noneRuns;
  return loginActorRefusal(context, "end the overlap") ?? (row.overlapEnded && row.by === actor.name ? nothing : ended);
}

function decideAdvance(world: World, command: typeof commands.AdvanceRotation.Type, { at }: DecideContext): Decision {
  const row = runningRotation(world);
  const phase = rotationTransitions[command.from].advance;
  if (row?.number !== command.number || row.phase !== command.from || phase === undefined || isHeld(world, row, at))
    return nothing;
  if (awaitsBudget(world, row)) return nothing;
  const holders = [...findPendingHolders(world, row, at)];
  // Bootstrap's certificates, of issue 0, come back with the new secret; a revocation would refuse them for good.
  const revoked = holders
    .filter(({ kind, name }) => kind === "person" && operatorOf(world, name)?.issue !== 0)
    .map(({ name }) => OperatorRevoked.of(name, { reason: `left behind by rotation ${row.number} of the cluster secret` }));
  if (revoked.length > revokedMax) return { events: revoked.slice(0, revokedMax) };
  // A site that has lost its hub raises an alert of its own.
  const ids = holders.flatMap(({ kind, name }) => (kind === "hub" || kind === "sites" ? [] : `${kind}:${name}`));
  const taken =
    phase === "retiring" ? takeBudget(world, { purpose: "rotation", node: null, by: row.by, until: at + retiringMs }) : [];
  // Until the end, the old secret can set a rule in anybody's name.
  const suspended = phase === "done" ? suspendTrustRules(world, { reason: "the cluster secret was rotated", at }) : [];
  const leftBehind = { count: ids.length, ids: ids.slice(0, events.namedMax) };
  return {
    events: [
      events.RotationAdvanced.of(command.id, { phase, ...(ids.length > 0 && { leftBehind }) }),
      ...revoked,
      ...taken,
      ...suspended,
    ],
  };
}

function decideAbort(world: World, { id }: typeof commands.AbortRotation.Type): Decision {
  const row = runningRotation(world);
  if (row === undefined) return noneRuns;
  if (rotationTransitions[row.phase].abort !== undefined) return { events: [events.RotationAborted.of(id, {})] };
  const hint = "let it finish; if the new secret is unfit, rotate again afterwards";
  return reject("conflict", "the rotation cannot be aborted any more: the new CA signs certificates already", hint);
}

/** Only the single member of a recovered cluster may abandon a rotation. Any other member may still be given the new key. */
function decideAbandon(world: World, { id, number, pin }: typeof commands.AbandonRotation.Type): Decision {
  const row = runningRotation(world);
  const cluster = theCluster(world)?.row;
  const isAlone = cluster?.recoveries !== undefined && cluster.size === 1;
  return isAlone && row?.number === number && isBeyondReach(row, pin)
    ? { events: [events.RotationAbandoned.of(id, {})] }
    : nothing;
}

/** A late receipt changes nothing. */
function decideReceipt(world: World, command: typeof commands.RecordRotationReceipt.Type): Decision {
  const { id, number, phase, incarnation } = command;
  const row = runningRotation(world);
  if (row?.number !== number || row.phase !== phase || hasReceipt(world, row, id, incarnation)) return nothing;
  if (phase !== "reissuing" && !id.startsWith("member:")) return nothing;
  return { events: [events.RotationReceiptRecorded.of(id, { number, phase, incarnation })] };
}

export const rotationRules = [
  commands.StartRotation.decidedBy(decideStart),
  commands.EndRotationOverlap.decidedBy(decideEndOverlap),
  commands.AdvanceRotation.decidedBy(decideAdvance),
  commands.AbortRotation.decidedBy(decideAbort),
  commands.AbandonRotation.decidedBy(decideAbandon),
];

export const receiptRules = [commands.RecordRotationReceipt.decidedBy(decideReceipt)];
