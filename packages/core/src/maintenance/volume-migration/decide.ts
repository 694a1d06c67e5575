/**
 * The course of a volume's migration (docs/internals/storage/volume-migration.md). Receipts only record what a side says. `reviewMove`
 * draws all conclusions from the rows, in the receipt's own entry too, because the instance stands still meanwhile.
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
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { listSnapshotsOn } from "../../storage/backup/blank-snapshots.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import * as commands from "../../storage/migration/commands.ts";
import * as events from "../../storage/migration/events.ts";
import { isUndecided, moveRoles, type MoveRole } from "../../storage/migration/protocol.ts";
import {
  evolveVolumeMigration,
  holdingRoles,
  keptUntil,
  rolesOf,
  volumeMigrations,
  type VolumeMigrationRow,
} from "../../storage/migration/state.ts";
import { VolumeMigrated, VolumeRebound, VolumeReopened } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { PlacementStopOrdered, PlacementVolumeRebound } from "../../workloads/placement/events.ts";
import { isActive, type Placement } from "../../workloads/placement/state.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { isResponding } from "../../workloads/scheduler/volume-failover.ts";
import { isSamePlace, isShared } from "../../workloads/spec/storage.ts";
import { operations, targetId, targets } from "../operation/state.ts";
import { decideMove, decideTarget } from "./choose.ts";
import { findOwner, findUsers, volumeRefusal, whyNotTarget } from "./plan.ts";

export const volumeMigrationRules = [
  commands.MigrateVolume.decidedBy(decideMove),
  commands.ChooseVolumeTarget.decidedBy(decideTarget),
  commands.ReportVolumeMigration.decidedBy(decideReceipt),
  commands.ReviewVolumeMigration.decidedBy((world, { id }, { at }) => {
    const row = world.get(volumeMigrations, id)?.row;
    return row === undefined ? nothing : { events: reviewMove(world, id, row, at) };
  }),
  commands.DiscardVolumeSource.decidedBy((world, { id }) => {
    const row = world.get(volumeMigrations, id)?.row;
    if (row?.commit == null) return reject("not_found", `no migration ${id} keeps a copy`, "see: aether volume list");
    if (row.phase === "committed")
      return reject("conflict", `the verification of migration ${id} has not ended`, `see: aether operation show ${id}`);
    return row.phase === "discarding" ? nothing : { events: [events.VolumeMigrationDiscardOrdered.of(id, {})] };
  }),
];

function decideReceipt(
  world: World,
  command: typeof commands.ReportVolumeMigration.Type,
  { actor, at }: DecideContext,
): Decision {
  const { id, stamp, state: reported } = command;
  const agent = world.get(agents, actor.name)?.row;
  const before = world.get(volumeMigrations, id)?.row;
  if (before === undefined) return nothing;
  const own = agent !== undefined && agentLifecycle(agent) === "active" ? rolesOf(world, before, actor.name) : [];
  if (own.length === 0) return reject("forbidden", `agent ${actor.name} has no part in migration ${id}`);
  const reports = own.flatMap((role) => {
    const { report, isReleased } = before[role];
    const state = reported[role];
    if (state === undefined || isReleased || !isNewer(stamp, report?.stamp)) return [];
    // After a recovery a side may have released what the rows still have undecided. It must see the decision again.
    if (state.state === "released" && (isUndecided(before.phase) || before.phase === "committed")) return [];
    const isKnown =
      report?.stamp.epoch.generation === stamp.epoch.generation && isSameJson({ ...state, stamp: report.stamp }, report);
    return isKnown ? [] : events.VolumeMigrationReported.of(id, { role, stamp, state });
  });
  const after = reports.reduce((row, event) => evolveVolumeMigration(row, event, { actor, at, index: 0 }) ?? row, before);
  return reports.length === 0 ? nothing : { events: [...reports, ...reviewMove(world, id, after, at)] };
}

/** What follows from the rows. */
export function reviewMove(world: World, id: string, row: VolumeMigrationRow, now: number): readonly DomainEvent[] {
  if (isUndecided(row.phase)) return isInherited(world, row.begun.index) ? recover(world, id, row) : proceed(world, id, row);
  const holding = holdingRoles(row);
  if (holding.length === 0) return world.get(operations, id) === undefined ? [events.VolumeMigrationForgotten.of(id, {})] : [];
  if (!isSettled(world)) return [];
  const gone = holding.filter((role) => hasLeft(world, row, role));
  if (gone.length > 0) return gone.map((role) => events.VolumeMigrationNodeLeft.of(id, { role }));
  if (row.phase === "aborted" || row.phase === "discarding") return [];
  const rows = row.volumes.flatMap((each) => world.get(volumes, each.id)?.row ?? []).filter(({ wanted }) => wanted === "kept");
  // While the volumes' node is away, or another host has its name, the kept copy may be the last one.
  const isThere = (node: string): boolean =>
    isResponding(world, node, node === row.target.node ? row.target.incarnation : undefined);
  const isDue = now >= (keptUntil(row) ?? Infinity) && rows.every(({ node, driver }) => isShared(driver) || isThere(node));
  if (isDue || rows.length === 0 || (row.source.isReleased && row.phase !== "committed"))
    return [events.VolumeMigrationDiscardOrdered.of(id, {})];
  return row.phase === "committed" ? evaluateVerification(id, row) : [];
}

const hasLeft = (world: World, row: VolumeMigrationRow, role: MoveRole): boolean =>
  findCandidate(world, row[role].node)?.incarnation !== row[role].incarnation;

const isLost = (world: World, row: VolumeMigrationRow, role: MoveRole): boolean =>
  world.get(agents, row[role].node)?.row.contact === "lost" || isProven(world, row[role].node, row[role].incarnation);

const stopOrders = (users: readonly Placement[]): readonly DomainEvent[] =>
  users.flatMap(({ id, row }) => (isActive(row) ? PlacementStopOrdered.of(id, { reason: "moved" }) : []));

function proceed(world: World, id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const { source, target, phase, mode } = row;
  const users = findUsers(world, row.volumes);
  const why = findObstacle(world, id, row);
  if (why !== null) return abort(world, id, row, why);
  if (phase === "copying" && source.report?.state !== "copied") return [];
  if (phase !== "sealing" && (mode === "mirror" || users.length === 0)) return [events.VolumeMigrationSealOrdered.of(id, {})];
  if (phase !== "sealing")
    return [...(phase === "copying" ? [events.VolumeMigrationStopOrdered.of(id, {})] : []), ...stopOrders(users)];
  if (source.report?.state !== "sealed" || target.report?.state !== "sealed") return [];
  const { digest } = source.report;
  const advice = "check both nodes' disks and memory, and that its agent may give files their owners";
  if (digest === undefined || digest !== target.report.digest)
    return abort(world, id, row, `the checksums of the copy on ${target.node} differ from those of the source; ${advice}`);
  return commit(world, id, row, digest);
}

/** Why it must not commit, or null. */
function findObstacle(world: World, id: string, row: VolumeMigrationRow): string | null {
  const { source, target, phase, mode } = row;
  const stop = world.get(targets, targetId(id, source.node))?.row.why || world.get(operations, id)?.row.stopped?.why;
  if (stop !== undefined) return stop;
  for (const role of moveRoles) {
    if (row[role].report?.state === "failed") return `${row[role].node}: ${row[role].report.why}`;
    if (hasLeft(world, row, role)) return `${row[role].node} has left the cluster`;
  }
  // Silence only delays a copy. But an instance that is stopped for it must not wait for a node that may never come back.
  if (phase !== "copying" && isLost(world, row, "target")) return `${target.node} is lost`;
  // Shared data needs no source, so its instance can start on another node. A source that has sealed has done its part.
  const isHeldUp = (phase !== "copying" || mode === "cold") && source.report?.state !== "sealed";
  if (isHeldUp && row.volumes.every(({ from }) => isShared(from.driver)) && isLost(world, row, "source"))
    return `${source.node} is lost`;
  for (const move of row.volumes) {
    const volume = world.get(volumes, move.id);
    const isSame =
      volume?.row.node === source.node && volume.row.sizeBytes === move.sizeBytes && isSamePlace(volume.row, move.from);
    if (volume === undefined || !isSame) return `${move.id} has changed`;
    const plan = { ...findOwner(world, volume), from: source.node, volumes: row.volumes };
    const bar = findCandidate(world, target.node)?.unavailable === "contact" ? null : whyNotTarget(world, plan, target.node);
    if (bar !== null) return `${target.node} cannot take it: ${bar}`;
    const refusal = volumeRefusal(world, volume, move.to);
    if (refusal !== null) return refusal.message;
  }
  const [user] = findUsers(world, row.volumes);
  return mode === "mirror" && (user === undefined || !isActive(user.row)) ? "the machine was stopped" : null;
}

/**
 * The log may have lost a commit that the target has acted on. So the target's word decides: it has adopted the copy, or no writer has had
 * that. A target that an operator has let go is a rival when it is back (volume-rival.ts), and the sealed source takes no writer.
 */
function recover(world: World, id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const { report, node, incarnation } = row.target;
  const isHeard = report !== null && report.stamp.epoch.generation === currentGeneration(world)?.generation;
  const isKept = row.volumes.every((each) => world.get(volumes, each.id)?.row.wanted === "kept");
  if (isHeard && isKept && (report.state === "adopted" || report.state === "verified") && report.digest !== undefined)
    return [
      ...(row.mode === "mirror" ? [] : stopOrders(findUsers(world, row.volumes))),
      ...commit(world, id, row, report.digest),
    ];
  const mayAbort = isSettled(world) && (isHeard || !isResponding(world, node, incarnation));
  return mayAbort ? abort(world, id, row, "the cluster was recovered") : [];
}

/** Any node may get a shared volume next, and only the two sides see the migration. */
function abort(world: World, id: string, row: VolumeMigrationRow, why: string): readonly DomainEvent[] {
  const shared = row.volumes.filter((each) => isShared(each.from.driver) && world.get(volumes, each.id) !== undefined);
  return [events.VolumeMigrationAborted.of(id, { why }), ...shared.map((each) => VolumeReopened.of(each.id, { migration: id }))];
}

function commit(world: World, id: string, row: VolumeMigrationRow, digest: string): readonly DomainEvent[] {
  const bindings = row.volumes.flatMap(({ id: volume, from, to }) => {
    const mirrored = row.mode === "mirror" ? findUsers(world, row.volumes) : [];
    return [
      VolumeMigrated.of(volume, { node: row.target.node, incarnation: row.target.incarnation }),
      ...(isSamePlace(from, to) ? [] : [VolumeRebound.of(volume, { storage: to })]),
      // They stay in the source's copy. After a change of driver on one node, nothing else would take them off the list.
      ...(listSnapshots(world, volume).length === 0 ? [] : [listSnapshotsOn(volume, null, [])]),
      ...mirrored.map((user) => PlacementVolumeRebound.of(user.id, { volume, storage: to })),
    ];
  });
  return [events.VolumeMigrationCommitted.of(id, { digest, generation: currentGeneration(world)?.generation ?? 1 }), ...bindings];
}

/** The commit has trusted files' times. Now each side has read every byte. A source that has left has nothing to keep. */
function evaluateVerification(id: string, row: VolumeMigrationRow): readonly DomainEvent[] {
  const faults = moveRoles.flatMap((role) => {
    const { node, report, isReleased } = row[role];
    if (report?.state === "failed") return `the full verification has failed on ${node}: ${report.why}`;
    if (report?.state !== "verified")
      return role === "target" && isReleased ? `${node} has left before the full verification` : [];
    return report.digest === row.commit?.digest ? [] : `the full verification has found other data on ${node} than at the switch`;
  });
  if (faults[0] !== undefined) return [events.VolumeMigrationDisputed.of(id, { why: faults[0] })];
  const isVerified = moveRoles.every((role) => row[role].isReleased || row[role].report?.state === "verified");
  return isVerified ? [events.VolumeMigrationVerified.of(id, {})] : [];
}
