/**
 * Decides the course of a volume's migration, once choose.ts has found its target (docs/internals/storage.md).
 *
 *   copying ─► stopping ─► sealing ─► committed ─► verified ─► discarding
 *      └───────────┴──────────┴─► aborted  └─────► disputed ───────┘
 *
 * The first three phases are undecided. The commit binds the volumes to the target's copy, and an abort leaves them at the source. A side
 * (source or target) has released the migration when it holds nothing of it any more.
 *
 * Receipts only record what a side says. `reviewMove` draws all conclusions from the rows. The controller calls it, and so does each
 * receipt in its own entry, because the instance stands still meanwhile. It takes one of three ways:
 * - `reviewUndecided` aborts at any obstacle. Otherwise it stops the instance, orders the seal, and compares the checksums.
 * - `reviewAfterRecovery` takes its place for a migration from before a recovery, whose commit the log may have lost.
 * - `reviewDecided` evaluates the full verification, has the source's copy deleted, and forgets the migration.
 *
 * Invariants:
 * - The commit is one entry. It needs equal checksums of both sealed sides, and no placement with the volumes but a mirrored machine.
 * - The source's copy is deleted only after the full verification and its time, on a person's order, or with the volume.
 */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { isProven } from "../../fencing/fence/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isNewer, type Stamp } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { isUndecided, keepsImage, moveRoles, type MoveRole, type VolumeMove } from "./protocol.ts";
import { evolveVolumeMigration, holdingRoles, keptUntil, rolesOf, volumeMigrations, type VolumeMigrationRow } from "./state.ts";
import { VolumeMigrated, VolumeRebound, VolumeReopened } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { PlacementStopOrdered, PlacementVolumeRebound } from "../../workloads/placement/events.ts";
import { stopForMove } from "../../workloads/placement/stop-for-move.ts";
import { isActive, type Placement } from "../../workloads/placement/state.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { relistSnapshots } from "../../scheduling/mobility/travelling-snapshots.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { isSamePlace, isShared } from "../../workloads/spec/storage.ts";
import { operations, targetId, targets } from "../../maintenance/operation/state.ts";
import { decideMove, decideTarget } from "./choose.ts";
import { decideDrainStep, findStopHold } from "./drain.ts";
import { whyDrainEnded, type MoveSpec } from "./kind.ts";
import { findOwner, findUsers, volumeRefusal, whyNotTarget } from "./plan.ts";
import { decideDiskStep } from "../disk/move.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const volumeMigrationRules = [
  commands.MigrateVolume.decidedBy(decideMove),
  commands.ChooseVolumeTarget.decidedBy(decideTarget),
  commands.ReportVolumeMigration.decidedBy(decideReceipt),
  commands.ReviewVolumeMigration.decidedBy(decideReview),
  commands.MoveDrainedVolumes.decidedBy((world, { id }, { at }) => ({ events: decideDrainStep(world, id, at) })),
  commands.MoveCloudDisks.decidedBy(decideDiskStep),
  commands.DiscardVolumeSource.decidedBy(decideDiscard),
];

/** Records the receipts of an agent, which has both roles if only the driver changes. Without a new receipt nothing is reviewed. */
function decideReceipt(
  world: World,
  { id, stamp, state: receipts }: typeof commands.ReportVolumeMigration.Type,
  { actor, at: now }: DecideContext,
): Decision {
  const agent = world.get(agents, actor.name)?.row;
  const before = world.get(volumeMigrations, id)?.row;
  if (before === undefined) return nothing;
  // An agent that has left or was revoked has no role, and neither has another host that has taken a side's name.
  const isActiveAgent = agent !== undefined && agentLifecycle(agent) === "active";
  const ownRoles = isActiveAgent ? rolesOf(world, before, actor.name) : [];
  if (ownRoles.length === 0) return reject("forbidden", `agent ${actor.name} has no part in migration ${id}`);
  const reports = ownRoles.flatMap((role) => {
    const receipt = receipts[role];
    if (receipt === undefined || !isWorthRecording(before, role, receipt, stamp)) return [];
    return [events.VolumeMigrationReported.of(id, { role, stamp, state: receipt })];
  });
  if (reports.length === 0) return nothing;
  const after = reports.reduce((row, event) => evolveVolumeMigration(row, event, { actor, at: now, index: 0 }) ?? row, before);
  return { events: [...reports, ...reviewMove(world, id, after, now)] };
}

function isWorthRecording(row: VolumeMigrationRow, role: MoveRole, receipt: events.Receipt, stamp: Stamp): boolean {
  const { report: recorded, isReleased } = row[role];
  if (isReleased || !isNewer(stamp, recorded?.stamp)) return false;
  // After a recovery, a side may have released a migration whose end the log has lost. Ignoring that keeps the migration in the side's
  // view, so that it sees the decision again.
  const isTooEarlyToRelease = isUndecided(row.phase) || row.phase === "committed";
  if (receipt.state === "released" && isTooEarlyToRelease) return false;
  // A recovery begins a new generation, in which `reviewAfterRecovery` needs to hear the target. So a repeated receipt counts once more.
  if (recorded?.stamp.epoch.generation !== stamp.epoch.generation) return true;
  return !isSameJson({ ...receipt, stamp: recorded.stamp }, recorded);
}

function decideReview(world: World, { id }: typeof commands.ReviewVolumeMigration.Type, { at: now }: DecideContext): Decision {
  const row = world.get(volumeMigrations, id)?.row;
  return row === undefined ? nothing : { events: reviewMove(world, id, row, now) };
}

/** A person has the source's copy deleted: before its time, or after a full verification that has failed. */
function decideDiscard(world: World, { id, confirmVolumes = [] }: typeof commands.DiscardVolumeSource.Type): Decision {
  const row = world.get(volumeMigrations, id)?.row;
  if (row === undefined || row.commit === null)
    return reject("not_found", `no migration ${id} keeps a copy`, "see: aether volume list");
  if (row.phase === "committed")
    return reject("conflict", `the verification of migration ${id} has not ended`, `see: aether operation show ${id}`);
  if (row.phase === "discarding") return nothing;
  // The order names only the migration. A person who means one of its volumes may not know of the others.
  const needsConsent = row.volumes.length > 1 && !row.source.isReleased;
  const unconfirmed = needsConsent ? listInDoubt(world, row).filter((volume) => !confirmVolumes.includes(volume)) : [];
  const names = unconfirmed.map((volume) => nameOfVolume(world, volume)).filter((name) => !confirmVolumes.includes(name));
  if (names.length === 0) return { events: [events.VolumeMigrationDiscardOrdered.of(id, {})] };
  return reject(
    "conflict",
    `${row.source.node} may have the last good copy of ${names.join(" and ")}`,
    `to delete it all the same, add --confirm-volume ${names.join()} (in the API: confirmVolumes)`,
  );
}

/** The volumes whose kept copy may be the last good one: the verification has failed, their node is away, or another host has its name. */
function listInDoubt(world: World, row: VolumeMigrationRow): readonly string[] {
  return row.volumes.flatMap(({ id }) => {
    const volume = world.get(volumes, id)?.row;
    if (volume?.wanted !== "kept") return [];
    const expectedHost = volume.node === row.target.node ? row.target.incarnation : undefined;
    const isReachable = isShared(volume.driver) || isResponding(world, volume.node, expectedHost);
    return row.phase === "disputed" || !isReachable ? id : [];
  });
}

/** The events of the migration's next step. With none, it waits. */
export function reviewMove(world: World, id: string, row: VolumeMigrationRow, now: number): readonly DomainEvent[] {
  if (!isUndecided(row.phase)) return reviewDecided(world, id, row, now);
  const isFromBeforeRecovery = isInherited(world, row.begun.index);
  return isFromBeforeRecovery ? reviewAfterRecovery(world, id, row) : reviewUndecided(world, id, row, now);
}

function reviewUndecided(world: World, id: string, row: VolumeMigrationRow, now: number): readonly DomainEvent[] {
  const obstacle = findObstacle(world, id, row);
  if (obstacle !== null) return abort(world, id, row, obstacle);
  if (row.phase === "sealing") return compareSeals(world, id, row);
  const isStillCopying = row.phase === "copying" && row.source.report?.state !== "copied";
  return isStillCopying || findStopHold(world, id, row, now) !== null ? [] : stopWritersThenSeal(world, id, row);
}

/** The seal is ordered when no placement has the volumes any more. A mirrored machine is not stopped: its QEMU switches to the copy. */
function stopWritersThenSeal(world: World, id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const users = findUsers(world, row.volumes);
  if (row.mode === "mirror" || users.length === 0) return [events.VolumeMigrationSealOrdered.of(id, {})];
  const entersStopping = row.phase === "copying" ? [events.VolumeMigrationStopOrdered.of(id, {})] : [];
  return [...entersStopping, ...stopForMove(world, users)];
}

/** Waits until both sides have sealed their data. Equal checksums commit; different or missing ones abort. */
function compareSeals(world: World, id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const { source, target } = row;
  if (source.report?.state !== "sealed" || target.report?.state !== "sealed") return [];
  const { digest } = source.report;
  if (digest !== undefined && digest === target.report.digest) return commit(world, id, row, digest);
  const advice = "check both nodes' disks and memory, and that its agent may give files their owners";
  return abort(world, id, row, `the checksums of the copy on ${target.node} differ from those of the source; ${advice}`);
}

/** Why an undecided migration must abort, or null. The order only decides which reason is recorded. */
function findObstacle(world: World, id: string, row: VolumeMigrationRow): string | null {
  return (
    whyOperationStopped(world, id, row) ??
    whySideFailed(world, row) ??
    whySideLost(world, row) ??
    whyVolumesCannotMove(world, row) ??
    whyMirrorEnded(world, row)
  );
}

/** The operation's only target is the source's node. That has a `why` once a step has failed or timed out; a cancellation is in `stopped`. */
function whyOperationStopped(world: World, id: string, row: VolumeMigrationRow): string | null {
  const stepFailure = world.get(targets, targetId(id, row.source.node))?.row.why ?? "";
  if (stepFailure !== "") return stepFailure;
  const operation = world.get(operations, id)?.row;
  if (operation === undefined) return null;
  return operation.stopped?.why ?? whyDrainEnded(world, operation.spec as MoveSpec);
}

function whySideFailed(world: World, row: VolumeMigrationRow): string | null {
  for (const role of moveRoles) {
    const { node, report } = row[role];
    if (report?.state === "failed") return `${node}: ${report.why}`;
    if (hasLeft(world, row, role)) return `${node} has left the cluster`;
  }
  return null;
}

/** A lost node only delays a copy. It aborts the migration only if the instance waits for that, and could run without the node. */
function whySideLost(world: World, row: VolumeMigrationRow): string | null {
  const { source, target, phase, mode } = row;
  // After the phase `copying` the instance stands still, and must not wait for a target that may never come back.
  const isSwitching = phase !== "copying";
  if (isSwitching && isLost(world, row, "target")) return `${target.node} is lost`;
  // Shared data needs no source, so after an abort its instance can start on another node. Local data would gain nothing by an abort, and
  // a source that has sealed has done its part. In the mode `cold` the instance waits from the beginning, since it may not start.
  const instanceWaitsForSource = (isSwitching || mode === "cold") && source.report?.state !== "sealed";
  const isAllShared = row.volumes.every(({ from }) => isShared(from.driver));
  if (instanceWaitsForSource && isAllShared && isLost(world, row, "source")) return `${source.node} is lost`;
  return null;
}

/** The checks of the request (plan.ts) are repeated for each volume until the commit. */
function whyVolumesCannotMove(world: World, row: VolumeMigrationRow): string | null {
  const { source, target } = row;
  for (const move of row.volumes) {
    const volume = world.get(volumes, move.id);
    const isUnchanged =
      volume?.row.node === source.node && volume.row.sizeBytes === move.sizeBytes && isSamePlace(volume.row, move.from);
    if (volume === undefined || !isUnchanged) return `${nameOfVolume(world, move.id)} has changed`;
    // `whyNotTarget` refuses a node that is off duty or no longer fits the workload, or if the instance has got a further volume that would
    // stay behind. It would also refuse a node that is only silent, so such a target is not checked.
    const isTargetSilent = findCandidate(world, target.node)?.unavailable === "contact";
    const plan = { ...findOwner(world, volume), from: source.node, volumes: row.volumes };
    const targetFault = isTargetSilent ? null : whyNotTarget(world, plan, target.node);
    if (targetFault !== null) return `${target.node} cannot take it: ${targetFault}`;
    // `volumeRefusal` refuses a volume that is being deleted, or has got a reader, or a replica while its driver changes.
    const refusal = volumeRefusal(world, volume, move.to);
    if (refusal !== null) return refusal.message;
  }
  return null;
}

/** The running machine's own QEMU makes a mirror, so the mirror cannot go on without it. */
function whyMirrorEnded(world: World, row: VolumeMigrationRow): string | null {
  if (row.mode !== "mirror") return null;
  const [machine] = findUsers(world, row.volumes);
  return machine !== undefined && isActive(machine.row) ? null : "the machine was stopped";
}

/**
 * The log may have lost a commit that the target has acted on, so the target's word decides. If it has adopted the copy, the migration
 * commits again. Otherwise no writer has had the copy, and the migration aborts. A sealed source takes no writer until then.
 */
function reviewAfterRecovery(world: World, id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const { report, node, incarnation } = row.target;
  const hasReportedSince = report !== null && report.stamp.epoch.generation === currentGeneration(world)?.generation;
  const hasAdopted = hasReportedSince && (report.state === "adopted" || report.state === "verified");
  const areAllWanted = row.volumes.every((move) => world.get(volumes, move.id)?.row.wanted === "kept");
  if (hasAdopted && areAllWanted && report.digest !== undefined) {
    // The rows may still show the instance on the source's data.
    const stops = row.mode === "mirror" ? [] : orderStops(findUsers(world, row.volumes));
    return [...stops, ...commit(world, id, row, report.digest)];
  }
  // The generation is settled when every agent has reported since the recovery, or an operator has given it up.
  if (!isSettled(world)) return [];
  if (!hasReportedSince && isResponding(world, node, incarnation)) return [];
  // A silent target is not awaited. If it comes back with an adopted copy, it is a rival, and a person decides (volume-rival.ts).
  return abort(world, id, row, "the cluster was recovered");
}

/** For a migration that has committed or aborted. The first step that applies is taken, and the next review takes the next. */
function reviewDecided(world: World, id: string, row: VolumeMigrationRow, now: number): readonly DomainEvent[] {
  const unreleasedRoles = holdingRoles(row);
  if (unreleasedRoles.length === 0) {
    // The operation's steps read the row, so the row stays for as long as the operation is on record.
    const hasOperation = world.get(operations, id) !== undefined;
    return hasOperation ? [] : [events.VolumeMigrationForgotten.of(id, {})];
  }
  // After a recovery nothing is deleted or given up before the agents have reported.
  if (!isSettled(world)) return [];
  // A node that has left will never report, so this event releases the migration for it.
  const departedRoles = unreleasedRoles.filter((role) => hasLeft(world, row, role));
  if (departedRoles.length > 0) return departedRoles.map((role) => events.VolumeMigrationNodeLeft.of(id, { role }));
  // In these phases the sides clean up by themselves, and then report `released`.
  if (row.phase === "aborted" || row.phase === "discarding") return [];
  if (shouldDiscardSource(world, row, now)) return [events.VolumeMigrationDiscardOrdered.of(id, {})];
  return row.phase === "committed" ? evaluateVerification(id, row) : [];
}

/** For the phases `committed`, `verified` and `disputed`. */
function shouldDiscardSource(world: World, row: VolumeMigrationRow, now: number): boolean {
  const wantedVolumes = row.volumes
    .flatMap((move) => world.get(volumes, move.id)?.row ?? [])
    .filter(({ wanted }) => wanted === "kept");
  // The copy is deleted with the last of its volumes, in any of these phases.
  if (wantedVolumes.length === 0) return true;
  // A source that has released has no copy to keep. The target's verification still has to end first.
  if (row.source.isReleased && row.phase !== "committed") return true;
  // Only a verified migration has a time for this. A disputed one keeps the copy until a person removes it.
  const discardAt = keptUntil(row);
  return discardAt !== null && now >= discardAt && listInDoubt(world, row).length === 0;
}

/**
 * The checksums at the commit have trusted the files' times, so each side reads every byte again afterwards. A fault makes the migration
 * `disputed`: the volumes stay bound to the target, and the source keeps its copy.
 */
function evaluateVerification(id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const fault = findVerificationFault(row, "source") ?? findVerificationFault(row, "target");
  if (fault !== null) return [events.VolumeMigrationDisputed.of(id, { why: fault })];
  const isVerified = moveRoles.every((role) => row[role].isReleased || row[role].report?.state === "verified");
  return isVerified ? [events.VolumeMigrationVerified.of(id, {})] : [];
}

function findVerificationFault(row: VolumeMigrationRow, role: MoveRole): string | null {
  const { node, report, isReleased } = row[role];
  if (report?.state === "failed") return `the full verification has failed on ${node}: ${report.why}`;
  if (report?.state === "verified")
    return report.digest === row.commit?.digest
      ? null
      : `the full verification has found other data on ${node} than at the switch`;
  // A source that has left is no fault, since it has nothing to keep. The target's verification is then enough.
  return role === "target" && isReleased ? `${node} has left before the full verification` : null;
}

/** Any node may get a shared volume next, but only the two sides see the migration. `VolumeReopened` tells all nodes of the abort. */
function abort(world: World, id: string, row: VolumeMigrationRow, why: string): readonly DomainEvent[] {
  const sharedMoves = row.volumes.filter((move) => isShared(move.from.driver) && world.get(volumes, move.id) !== undefined);
  const reopened = sharedMoves.map((move) => VolumeReopened.of(move.id, { migration: id }));
  return [events.VolumeMigrationAborted.of(id, { why }), ...reopened];
}

function commit(world: World, id: string, row: VolumeMigrationRow, digest: string): readonly DomainEvent[] {
  const generation = currentGeneration(world)?.generation ?? 1;
  const bindings = row.volumes.flatMap((move) => bindToCopy(world, row, move));
  return [events.VolumeMigrationCommitted.of(id, { digest, generation }), ...bindings];
}

/** Gives one volume its new node and its new storage. The scheduler then places a stopped instance there. */
function bindToCopy(world: World, row: VolumeMigrationRow, { id: volume, from, to }: VolumeMove): readonly DomainEvent[] {
  const bindings: DomainEvent[] = [VolumeMigrated.of(volume, { node: row.target.node, incarnation: row.target.incarnation })];
  if (!isSamePlace(from, to)) bindings.push(VolumeRebound.of(volume, { storage: to }));
  bindings.push(...relistSnapshots(world, volume, row.target.node, to, keepsImage({ from, to })));
  // A mirrored machine runs on, so its placement has to learn the new storage.
  const runningUsers = row.mode === "mirror" ? findUsers(world, row.volumes) : [];
  for (const user of runningUsers) bindings.push(PlacementVolumeRebound.of(user.id, { volume, storage: to }));
  return bindings;
}

/** Placements that have been told to stop already get no second order. */
const orderStops = (users: readonly Placement[]): readonly DomainEvent[] =>
  users.filter(({ row }) => isActive(row)).map(({ id }) => PlacementStopOrdered.of(id, { reason: "moved" }));

/** Whether the side's host is no agent of the cluster any more, or another host has its name. */
const hasLeft = (world: World, row: VolumeMigrationRow, role: MoveRole): boolean =>
  findCandidate(world, row[role].node)?.incarnation !== row[role].incarnation;

/** Whether the side has been silent for so long that its contact is `lost`, or a fence has proven it off. */
const isLost = (world: World, row: VolumeMigrationRow, role: MoveRole): boolean =>
  world.get(agents, row[role].node)?.row.contact === "lost" || isProven(world, row[role].node, row[role].incarnation);
