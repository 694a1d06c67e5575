/**
 * Decides the start of a machine's live migration, in three steps (docs/internals/workloads.md). decide.ts has its end.
 * 1. `decideMigrate` checks the request, and starts the operation, which holds the instance.
 * 2. `findLot` says whether the operation is ready for its auction, and what the nodes are asked. The leader collects their answers.
 * 3. `decideChoice` evaluates the answers: it begins the migration to the best node, has the auction repeated, or fails the operation.
 * Until the third step nothing is reserved, and no node knows of the migration.
 *
 * The operation's one `target` is its row for the source's node. The migration's target is the node that gets the machine.
 */
import { hash } from "node:crypto";
import { agents } from "../../cluster/agent/state.ts";
import { currentGeneration, isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { replacedKeptMs } from "../../kernel/retention.ts";
import type { World } from "../../kernel/world.ts";
import { listUsedVolumes, nameVolumesIn } from "../../storage/volume/lacks.ts";
import { isUnheard, tallyText } from "../../workloads/auction/reasons.ts";
import { operationWaitsForTrial } from "../../workloads/auction/trial-wait.ts";
import type { ChooseMigrationTarget, MigrateInstance } from "./commands.ts";
import { MigrationBegun } from "./events.ts";
import { isOpen, migrations } from "./state.ts";
import { cutOffChooser } from "../../workloads/placement/cut-off.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { madeFields } from "../../workloads/placement/events.ts";
import {
  isServing,
  placementId,
  placements,
  type Placement,
  type PlacementRow,
  instanceOf,
} from "../../workloads/placement/state.ts";
import { WorkloadAuction } from "../../scheduling/auction/auction.ts";
import { Batch } from "../../scheduling/auction/batch.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { listInstances, type Workload } from "../../workloads/placement/instances.ts";
import { listLeftBehind } from "../../scheduling/mobility/left-behind.ts";
import {
  migrationNeeds,
  migrationsMax,
  volumeRoomOf,
  volumesOfPlacement,
  whyNotTarget,
  whyNoTurn,
} from "../../scheduling/mobility/migratable.ts";
import { migratesInPlace } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { beginStep, endTarget, type Pass } from "../../maintenance/operation/move-target.ts";
import { readOperation } from "../../maintenance/operation/operation.ts";
import { startOperation } from "../../maintenance/operation/wave-plan.ts";
import { operations, targetId, targets, type TargetRow } from "../../maintenance/operation/state.ts";
import { busyVolume, prepare, sourceFault, vmMigration, type MigrationSpec } from "./kind.ts";
import { DrbdSecondPrimaryChanged } from "../../storage/drbd/events.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";

/** A migration that waits for its auction. */
export interface Lot {
  readonly spec: MigrationSpec;
  /** The operation's row for the source's node. */
  readonly target: TargetRow;
  readonly workload: Workload;
  readonly source: Placement;
  /** What a bidder must have. */
  readonly needs: readonly string[];
}

/** The nodes that may bid, and the reasons against the others, each reason once. */
interface Screening {
  readonly eligibleNodes: readonly string[];
  readonly objections: readonly string[];
}

type Begun = Parameters<typeof MigrationBegun.of>[1];

/** With the commit's entry on top, the guest stands still for about 150 ms. */
const defaultPauseMs = 100;
/** For this long after the operation's step `choose` began, an auction that lacks some answers is repeated. */
const patienceMs = 15_000;
/** While all bidders are busy, the step `choose` is begun again after this long. Its deadline is two minutes. */
const renewAfterMs = 4 * patienceMs;
/** How many of the `objections` the reason of a failed auction names. */
const objectionsShownMax = 3;

export const noPlacement = (id: string) => reject("not_found", `no placement ${id} is running`, "see: aether workload list");

/** The cause is `request` for a person, and `drain` or `rebalance` for the cluster itself. */
export function decideMigrate(world: World, command: typeof MigrateInstance.Type): Decision {
  const { id, placement, to = null, cause = "request" } = command;
  const source = world.get(placements, placement)?.row;
  if (source === undefined || source.ended !== null) return noPlacement(placement);
  const spec: MigrationSpec = { placement, from: source.node, to, cause, limits: requestedLimits(command) };
  const refusal = validateRequest(world, id, spec, source);
  if (refusal !== null) return refusal;
  const reason = cause === "request" ? "" : cause;
  // `startOperation` refuses if an operation has this id, or another one holds the instance.
  return startOperation(world, vmMigration, id, { spec, targets: [{ node: source.node }], policy: { waves: [] }, reason });
}

/** `verify` has both nodes compare checksums before the commit. `keepMs` has the source keep its copy of the volumes for that long. */
function requestedLimits(command: typeof MigrateInstance.Type): MigrationSpec["limits"] {
  const { pauseMs = defaultPauseMs, bytesPerSecond = null, verify, keepMs = 0 } = command;
  return { pauseMs, bytesPerSecond, ...(verify === true && { verify }), ...(keepMs > 0 && { keepMs }) };
}

/** A requested node only has to exist here. The auction finds out whether it can take the machine. */
function validateRequest(world: World, id: string, spec: MigrationSpec, source: PlacementRow): Rejection | null {
  const { placement, to, cause } = spec;
  // The cluster is unsettled after a recovery, until its agents have reported.
  if (!isSettled(world)) return unsettledRefusal();
  // `sourceFault` says why the instance can migrate to no node at all: it is no running service under QEMU, or has `stay`, a local volume
  // with snapshots or readers, or another blocker.
  const fault = sourceFault(world, spec);
  if (fault !== null) return reject("conflict", fault, hintForImmovable(world, source));
  if (to === source.node) return reject("conflict", `${instanceOf(placement)} is on ${to} already`, "name another node, or none");
  if (to !== null && findCandidate(world, to) === undefined)
    return reject("not_found", `there is no node ${to} with an agent`, "see: aether node list");
  if (world.get(migrations, id) !== undefined) return reject("conflict", `migration ${id} exists`, "choose another id");
  // A person's request is accepted, and waits for its turn as an operation.
  if (cause === "request") return null;
  // The cluster's own request is refused instead, since it is made again later if it is still needed. There is no turn while five
  // migrations are requested in the cluster or two from this node, or while an operation changes the node's network.
  const whyNotNow = whyNoTurn(world, source.node, "requested");
  return whyNotNow === null ? null : reject("too_many", whyNotNow);
}

/** An instance that is not under QEMU cannot migrate live. If it has a local volume, it can move by following that volume. */
function hintForImmovable(world: World, source: PlacementRow): string {
  const localVolume = volumesOfPlacement(world, source).find(({ row }) => !migratesInPlace(row.driver));
  if (localVolume === undefined || templateOf(world, source)?.vm?.engine === "qemu")
    return `see: aether workload show ${nameOfWorkload(world, source.workload)}`;
  return `it follows its volumes: aether volume migrate ${nameOfVolume(world, localVolume.id)}`;
}

/** The auction that this operation waits for, or undefined if none is to be held now. */
export function findLot(world: World, id: string): Lot | undefined {
  const operation = world.get(operations, id)?.row;
  if (operation?.kind !== vmMigration.name) return undefined;
  if (operation.stopped !== null || operation.paused !== null || !isSettled(world)) return undefined;
  const spec = operation.spec as MigrationSpec;
  const target = world.get(targets, targetId(id, spec.from))?.row;
  const isChoosing = target?.state === "preparing";
  if (!isChoosing) return undefined;
  const source = world.get(placements, spec.placement);
  const workload = source && world.get(workloads, source.row.workload);
  if (source === undefined || workload === undefined) return undefined;
  // If the instance cannot migrate any more, the step `choose` fails the operation (kind.ts).
  if (sourceFault(world, spec) !== null) return undefined;
  // The auction waits while a job such as a backup works on one of the volumes, or a disk is being attached or detached.
  if (busyVolume(world, spec) !== null) return undefined;
  return { spec, target, workload, source, needs: migrationNeeds(world, workload, source) };
}

/**
 * Evaluates an auction. Without an event, the leader asks the nodes again.
 * 1. An auction that is no longer wanted is ignored.
 * 2. The best bidder that is not busy wins at once, also while other answers are missing.
 * 3. If there are bidders and all are busy, the operation waits for one.
 * 4. Without any bidder, a missing answer has the auction repeated for up to `patienceMs`, and a node's trial for as long as that may take.
 * 5. Otherwise the operation fails, and the machine runs on where it is.
 */
export function decideChoice(world: World, command: typeof ChooseMigrationTarget.Type, context: DecideContext): Decision {
  const { at: now, bits } = context;
  const { id, selection } = command;
  const lot = findLot(world, id);
  const stored = world.get(operations, id);
  if (lot === undefined || stored === undefined) return nothing;
  const pass: Pass = { world, operation: readOperation(world, [vmMigration], stored), now };

  const { eligibleNodes, objections } = screenNodes(world, lot, selection.nodes);
  const batch = new Batch(world, command, bits);
  const instances = listInstances(world, lot.workload);
  const auction = new WorkloadAuction(batch, lot.workload, instances, { nodes: eligibleNodes, others: selection.others });
  // The scheduler's own auction ranks the nodes that have room for the machine and its volumes, the best first. It places nothing.
  // `ranking.others` counts the remaining nodes by their reasons.
  const ranking = auction.rankTargets(lot.source, lot.needs, volumeRoomOf(world, lot.source.row));
  const freeBids = ranking.bids.filter(([node]) => !isBusy(world, node));

  const [bestBid] = freeBids;
  if (bestBid !== undefined) {
    const [winner] = bestBid;
    const placement = placementId(lot.workload.id, lot.source.row.slot, hash("sha256", `${bits}${id}`));
    const begun = beginMigration(world, id, lot, winner, { ...ranking, bids: freeBids, placement });
    return { events: [begun, ...allowSecondPrimary(world, lot, winner), ...beginStep(pass, lot.target, prepare)] };
  }
  if (ranking.bids.length > 0) return { events: renewDeadline(pass, lot) };
  const heard = eligibleNodes.map((node) => command.answers[node]);
  const isPatient = now < lot.target.since + patienceMs || operationWaitsForTrial(heard, lot.target.since, now);
  if (ranking.others.some(isUnheard) && isPatient) return nothing;

  const summary = lot.spec.to === null ? "no other node can take it" : `${lot.spec.to} cannot take it`;
  const reasons = [...objections.slice(0, objectionsShownMax), ...ranking.others.map(tallyText)];
  const why = nameVolumesIn(world, [summary, ...reasons].join("; "), listUsedVolumes(world, lot.workload));
  return { events: endTarget(pass, lot.target, "failed", why).events };
}

/**
 * Leaves out the source's node, and those that `whyNotTarget` refuses. Such a node is unavailable or too old, does not fit the workload,
 * has a replica, leftovers or an earlier migration's copy of a volume, or lacks a current copy of a DRBD volume.
 */
function screenNodes(world: World, lot: Lot, nodes: readonly string[]): Screening {
  const eligibleNodes: string[] = [];
  const objections = new Set<string>();
  for (const node of nodes) {
    if (node === lot.spec.from) continue;
    const objection = whyNotTarget(world, lot.workload, lot.source, node);
    if (objection === null) eligibleNodes.push(node);
    else objections.add(objection);
  }
  return { eligibleNodes, objections: [...objections] };
}

/** A node receives at most two machines at once, because each migration can fill its link. */
function isBusy(world: World, node: string): boolean {
  const arriving = world.by(migrations, "node", node).filter(({ row }) => isOpen(row));
  return arriving.length >= migrationsMax.ofNode;
}

/**
 * Busy bidders receive other machines, which can take hours. Such a wait must not count against the auction's deadline, so the step `choose`
 * is begun again. `beginStep` gives no event if that step's own conditions for beginning (kind.ts) do not hold now.
 */
function renewDeadline(pass: Pass, { target }: Lot): readonly DomainEvent[] {
  const [choose] = vmMigration.steps;
  if (choose === undefined || pass.now <= target.since + renewAfterMs) return [];
  return beginStep(pass, target, choose);
}

/** A DRBD volume is not copied. Both nodes have it open during the migration, so the winner becomes its second primary. */
const allowSecondPrimary = (world: World, { source }: Lot, winner: string): readonly DomainEvent[] =>
  volumesOfPlacement(world, source.row)
    .filter(({ row }) => row.drbd !== undefined)
    .map(({ id }) => DrbdSecondPrimaryChanged.of(id, { node: winner }));

/** The event that writes the migration's row. Both nodes see that row, and it reserves the room on the winner. */
function beginMigration(world: World, id: string, lot: Lot, winner: string, auction: Begun["auction"]): DomainEvent {
  const { row } = lot.source;
  const source = identifyParty(world, row.node, lot.source.id);
  const target = identifyParty(world, winner, auction.placement);
  const placement = planArrival(world, id, lot, target, auction);
  const machine = row.report?.state.machine as Begun["machine"];
  const volumes = listCopiedVolumes(world, row);
  const { diskBytes, pooled } = volumeRoomOf(world, row);
  const room = { volumeBytes: diskBytes, ...(pooled && { volumePools: pooled }) };
  const leavesReplacedData = listLeftBehind(world, volumes).length > 0;
  const limits = leavesReplacedData ? keepingSourceCopy(lot.spec.limits) : lot.spec.limits;
  return MigrationBegun.of(id, { source, target, auction, placement, machine, volumes, ...room, limits });
}

/** The incarnation tells this host from a later one of the same name, and the key identifies it to the other node. */
function identifyParty(world: World, node: string, placement: string): Begun["source"] {
  const agent = world.get(agents, node)?.row;
  return { node, incarnation: agent?.incarnation ?? 0, key: agent?.key ?? "", placement };
}

/**
 * The placement that the commit will make on the target. It has the fields that the source's placement was made with, except those that
 * depend on the node or on the auction. Until the commit it stands only in the migration's row, so no reader of placements sees two.
 */
function planArrival(world: World, id: string, lot: Lot, target: Begun["target"], auction: Begun["auction"]): Begun["placement"] {
  const { row } = lot.source;
  const { refusals: _refusals, whenCutOff: _whenCutOff, ...carriedOver } = row;
  const inherited = Object.fromEntries(Object.entries(carriedOver).filter(([key]) => key in madeFields)) as Begun["placement"];
  const generation = currentGeneration(world)?.generation ?? 1;
  // A singleton's behaviour on a node that is cut off depends on that node, so it is chosen again.
  const whenCutOff = cutOffChooser(world, lot.workload)(target.node);
  const placementsOfSlot = world.by(placements, "workload", row.workload).filter((other) => other.row.slot === row.slot);
  const highestSerial = Math.max(...placementsOfSlot.map((other) => other.row.serial));
  return {
    ...inherited,
    node: target.node,
    incarnation: target.incarnation,
    n: auction.n,
    serial: highestSerial + 1,
    ...(row.level !== undefined && { level: row.level }),
    arrival: { migration: id, wasReady: isServing(row) },
    ...(generation > 1 && { generation }),
    ...(whenCutOff !== undefined && { whenCutOff }),
  };
}

/** The migration copies only local volumes. On shared storage and on DRBD, both nodes open the same data. */
const listCopiedVolumes = (world: World, source: PlacementRow): Begun["volumes"] =>
  volumesOfPlacement(world, source)
    .filter(({ row }) => !migratesInPlace(row.driver))
    .map(({ id, row: { driver, location } }) => ({ id, driver, ...(location !== undefined && { location }) }));

/**
 * The data that a restore has replaced stays in the source's copy, so that copy is kept for at least a day, whoever has asked for the
 * migration. A kept copy counts as verified, so the checksums are compared too.
 */
const keepingSourceCopy = (limits: Begun["limits"]): Begun["limits"] => ({
  ...limits,
  verify: true,
  keepMs: Math.max(limits.keepMs ?? 0, replacedKeptMs),
});
