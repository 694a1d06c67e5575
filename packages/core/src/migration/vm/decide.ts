/**
 * The end of a migration: its commit or its abort (docs/internals/workloads.md).
 *
 * Invariants:
 * - Only an open migration commits or aborts, so it does one of the two, once.
 * - The commit is one entry, decided with the target's receipt, because the guest stands still meanwhile.
 * - One that is verified commits only when both nodes have reported the same checksum of the disks.
 * - A migration from before a recovery is decided only when the target can have said whether it runs the guest.
 */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { moveAddress } from "./address.ts";
import * as moveEvents from "../volume/events.ts";
import { VolumeMigrated, VolumeMoved } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { AuctionWon } from "../../workloads/auction/events.ts";
import { ChooseMigrationTarget, MigrateInstance, ReportMigration, ReviewMigration } from "./commands.ts";
import * as events from "./events.ts";
import {
  agreedDigest,
  evolveMigration,
  isOpen,
  keepsCopy,
  migrations,
  roleOf,
  roles,
  type Migration,
  type MigrationRow,
} from "./state.ts";
import { PlacementMade, PlacementMigrated, PlacementReported } from "../../workloads/placement/events.ts";
import { isActive, isServing, placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { placementsInView } from "../../workloads/placement/view-key.ts";
import { findCandidate, mismatch, placementPresence } from "../../workloads/placement/eligibility.ts";
import { volumesOfPlacement, whyVolumesStay } from "../../scheduling/mobility/migratable.ts";
import { relistSnapshots } from "../../scheduling/mobility/travelling-snapshots.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { operations, targetId, targets } from "../../maintenance/operation/state.ts";
import { decideChoice, decideMigrate, noPlacement } from "./choose.ts";
import { tenantChoiceRefusal } from "./tenants.ts";
import { promotion } from "../../storage/drbd/review.ts";
import { copyOn, isCurrent } from "../../storage/drbd/state.ts";
import { isMirrored } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const migrationRules = [
  MigrateInstance.decidedBy((world, command, context) => {
    const workload = world.get(placements, command.placement)?.row.workload ?? "";
    if (!sees(context.actor, world.get(workloads, workload)?.row.spec.tenant)) return noPlacement(command.placement);
    return tenantChoiceRefusal(world, command, context) ?? decideMigrate(world, command);
  }),
  ChooseMigrationTarget.decidedBy(decideChoice),
  ReportMigration.decidedBy(decideReceipt),
  ReviewMigration.decidedBy((world, { id }) => {
    const migration = world.get(migrations, id);
    return migration === undefined ? nothing : { events: reviewMigration(world, migration) };
  }),
];

function decideReceipt(world: World, { id, stamp, state }: typeof ReportMigration.Type, { actor, at }: DecideContext): Decision {
  const migration = world.get(migrations, id);
  if (migration === undefined) return nothing;
  const { row } = migration;
  const agent = world.get(agents, actor.name)?.row;
  const role = agent !== undefined && agentLifecycle(agent) === "active" ? roleOf(world, row, actor.name) : undefined;
  if (role === undefined) return reject("forbidden", `agent ${actor.name} has no part in migration ${id}`);
  const { report, isReleased } = row[role];
  if (isReleased || !isNewer(stamp, report?.stamp)) return nothing;
  const reported = events.MigrationReported.of(id, { role, stamp, state });
  const after = evolveMigration(row, reported, { actor, at, index: 0 }) ?? row;
  const hasClosed = role === "source" && after.source.isReleased && row.phase === "committed";
  let next: readonly DomainEvent[] = [];
  if (isOpen(row)) next = follow(world, migration, role, state, after);
  else if (hasClosed) next = keepCopy(world, migration);
  const isKnown = report !== null && state.state !== "released" && isSameJson({ ...report, ...state }, report);
  // The receipt comes first, so that a `released` which ends an open migration does not count as the confirmation of that end.
  return { events: [...(isKnown ? [] : [reported]), ...next] };
}

/** What a receipt does to an open migration. `after` is the row with it. */
function follow(
  world: World,
  migration: Migration,
  role: events.Role,
  receipt: events.Receipt,
  after: MigrationRow,
): readonly DomainEvent[] {
  const { id, row } = migration;
  const roleState = `${role} ${receipt.state}` as const;
  const source = world.get(placements, row.source.placement)?.row;
  // The log has lost a commit that the target has acted on. No abort could have followed that.
  if (roleState === "target resumed" && isInherited(world, row.begun.index) && mayCommitAgain(world, source))
    return commit(world, migration, source);
  const obstacle = receiptFault(row[role].node, receipt) ?? findObstacle(world, migration);
  if (obstacle !== null || source === undefined) return abort(world, migration, obstacle ?? "");
  if (roleState === "target prepared" && row.phase === "preparing") return [events.MigrationTransferOrdered.of(id, {})];
  if (row.phase !== "transferring" || after.target.report?.state !== "received") return [];
  if (!row.limits.verify || agreedDigest(after) !== null) return commit(world, migration, source);
  // The source's checksum may come second.
  const why = `the checksums of the copy on ${row.target.node} differ from those of the source; check both nodes' disks and memory`;
  return after.source.report?.digest === undefined ? [] : abort(world, migration, why);
}

/**
 * The source has closed its volumes. From this entry on a volume's migration of the same id holds their room, and has them deleted in time.
 * Both nodes have read every block before the commit, so it begins as verified.
 */
function keepCopy(world: World, { id, row }: Migration): readonly DomainEvent[] {
  const { keepMs = 0, bytesPerSecond } = row.limits;
  if (keepMs === 0 || row.volumes.length === 0) return [];
  const partyOf = ({ node, incarnation, key }: MigrationRow[events.Role]) => ({ node, incarnation, key });
  const moves = row.volumes.map(({ id: volume, ...storage }) => {
    const { sizeBytes = 0, tenant = null } = world.get(volumes, volume)?.row ?? {};
    return { id: volume, from: storage, to: storage, sizeBytes, tenant, isMachine: true };
  });
  const source = partyOf(row.source);
  const target = partyOf(row.target);
  const instance = { cpuMillis: 0, memoryBytes: 0, diskBytes: 0 };
  // A recovery may have lost the checksums with the first commit.
  const digest = agreedDigest(row) ?? "0".repeat(64);
  const generation = currentGeneration(world)?.generation ?? 1;
  return [
    moveEvents.VolumeMigrationBegun.of(id, { source, target, mode: "live", volumes: moves, instance, bytesPerSecond, keepMs }),
    moveEvents.VolumeMigrationCommitted.of(id, { digest, generation }),
    moveEvents.VolumeMigrationVerified.of(id, {}),
  ];
}

/** A source that saw the lost commit reports the end of its guest. Nothing follows from that before the generation is settled. */
const mayCommitAgain = (world: World, source: PlacementRow | undefined): source is PlacementRow =>
  source !== undefined && (source.ended === null || !isSettled(world));

const receiptFault = (node: string, receipt: events.Receipt | null): string | null =>
  receipt?.state === "failed" || receipt?.state === "released" ? `${node}: ${receipt.why || "it has given up"}` : null;

/** Why an open migration must not commit, or null. A silent source is no reason: a target that has everything does not need it. */
function findObstacle(world: World, { id, row }: Migration): string | null {
  if (isInherited(world, row.begun.index)) return "the cluster was recovered";
  const reported = roles.flatMap((role) => receiptFault(row[role].node, row[role].report) ?? []);
  const stop = world.get(targets, targetId(id, row.source.node))?.row.why || world.get(operations, id)?.row.stopped?.why;
  return reported[0] ?? stop ?? placementFault(world, row) ?? targetFault(world, row);
}

function placementFault(world: World, { source, placement, target }: MigrationRow): string | null {
  const row = world.get(placements, source.placement)?.row;
  if (row === undefined || !isActive(row)) return `the instance was stopped on ${source.node}`;
  if (row.run !== placement.run || row.report?.state.phase !== "running") return `the guest was restarted on ${source.node}`;
  const rival = world
    .by(placements, "workload", row.workload)
    .find((each) => each.row.slot === row.slot && each.row.serial >= placement.serial);
  if (rival !== undefined) return `the instance was placed on ${rival.row.node} meanwhile`;
  const changed = volumesOfPlacement(world, row).find(
    ({ row: volume }) =>
      volume.wanted !== "kept" ||
      volume.node !== source.node ||
      volume.replica?.node === target.node ||
      volume.promotion !== null ||
      (isMirrored(volume.driver) && !isCurrent(world, copyOn(volume, target.node))),
  );
  return changed === undefined ? whyVolumesStay(world, row) : `the volume ${nameOfVolume(world, changed.id)} has changed`;
}

function targetFault(world: World, { target, source }: MigrationRow): string | null {
  const node = findCandidate(world, target.node);
  const workload = world.get(placements, source.placement)?.row.workload;
  const spec = world.get(workloads, workload ?? "")?.row.spec;
  if (node?.incarnation !== target.incarnation) return `${target.node} has left the cluster`;
  if (node.unavailable !== null) return `${target.node} ${node.unavailable === "duty" ? "is not on duty" : "cannot be reached"}`;
  return spec !== undefined && mismatch(node, spec.constraints) === null ? null : `${target.node} does not match the workload`;
}

/** After a recovery the target's agent lists the guest as a stray, also when it has forgotten the migration. */
const isRunByTarget = (world: World, { begun, target }: MigrationRow): boolean =>
  isInherited(world, begun.index) &&
  world.get(agents, target.node)?.row.report?.state.strays.includes(placementsInView.key(target.placement)) === true;

function abort(world: World, { id, row }: Migration, why: string): readonly DomainEvent[] {
  const source = world.get(placements, row.source.placement)?.row;
  const mayBeCommitted =
    isInherited(world, row.begun.index) && (!isSettled(world) || (source?.ended === null && isRunByTarget(world, row)));
  return mayBeCommitted ? [] : [events.MigrationAborted.of(id, { why })];
}

function commit(world: World, { id, row }: Migration, source: PlacementRow): readonly DomainEvent[] {
  const { node, incarnation } = row.target;
  const generation = currentGeneration(world)?.generation ?? 1;
  const moves = volumesOfPlacement(world, source).flatMap((volume): readonly DomainEvent[] => {
    if (isShared(volume.row.driver)) return [VolumeMoved.of(volume.id, { node })];
    if (copyOn(volume.row, node) !== undefined) return [promotion(world, volume.id, node)];
    return [VolumeMigrated.of(volume.id, { node, incarnation }), ...relistSnapshots(world, volume.id, node, volume.row)];
  });
  // The guest's health, and the address that it was found to have, may have changed since the migration began.
  const current = { arrival: { migration: id, wasReady: isServing(source) }, ...(source.nic && { nic: source.nic }) };
  const hasTap = source.report?.state.link === "tap";
  return [
    events.MigrationCommitted.of(id, {}),
    PlacementMigrated.of(row.source.placement, { to: node }),
    ...moves,
    AuctionWon.of(source.workload, row.auction),
    PlacementMade.of(row.target.placement, { ...row.placement, ...current, ...(generation > 1 && { generation }) }),
    ...(hasTap ? moveAddress(world, row.source.placement, { placement: row.target.placement, node }) : []),
    // A guest that is bridged or on a tap keeps its address and ports, so it need not leave routes and names until the target has reported.
    ...((source.nic || hasTap) && source.report && source.ended === null
      ? [PlacementReported.of(row.target.placement, source.report)]
      : []),
  ];
}

/** What follows from the rows alone. */
export function reviewMigration(world: World, migration: Migration): readonly DomainEvent[] {
  const { id, row } = migration;
  if (isOpen(row)) {
    const source = world.get(placements, row.source.placement)?.row;
    if (isRunByTarget(world, row) && mayCommitAgain(world, source)) return commit(world, migration, source);
    const isLost = source !== undefined && placementPresence(world, source) !== "present";
    const why = isLost ? `${row.source.node} is lost` : findObstacle(world, migration);
    return why === null ? [] : abort(world, migration, why);
  }
  const holding = roles.filter((role) => !row[role].isReleased);
  if (holding.length === 0) return world.get(operations, id) === undefined ? [events.MigrationForgotten.of(id, {})] : [];
  const gone = holding.filter((role) => findCandidate(world, row[role].node)?.incarnation !== row[role].incarnation);
  const left = gone.filter((role) => role === "source" || !hasLastCopy(world, row));
  return left.map((role) => events.MigrationNodeLeft.of(id, { role }));
}

/** Whether a source has data that went with its target. It keeps that until the volume is deleted, or restored on another node. */
const hasLastCopy = (world: World, row: MigrationRow): boolean =>
  keepsCopy(row) &&
  !row.source.isReleased &&
  row.volumes.some(({ id }) => {
    const volume = world.get(volumes, id)?.row;
    return volume?.wanted === "kept" && volume.node === row.target.node;
  });
