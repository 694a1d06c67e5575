/** The start of a migration: the request, and the auction that finds its target. */
import { hash } from "node:crypto";
import { agents } from "../../cluster/agent/state.ts";
import { currentGeneration, isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { nothing, reject, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { replacedKeptMs } from "../../kernel/retention.ts";
import type { World } from "../../kernel/world.ts";
import { isUnheard, tallyText } from "../../workloads/auction/reasons.ts";
import type { ChooseMigrationTarget, MigrateInstance } from "../../workloads/migration/commands.ts";
import { MigrationBegun } from "../../workloads/migration/events.ts";
import { instanceOf, isOpen, migrations } from "../../workloads/migration/state.ts";
import { cutOffChooser } from "../../workloads/placement/cut-off.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { madeFields } from "../../workloads/placement/events.ts";
import { isServing, placementId, placements, type Placement, type PlacementRow } from "../../workloads/placement/state.ts";
import { WorkloadAuction } from "../../workloads/scheduler/auction.ts";
import { Batch } from "../../workloads/scheduler/batch.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { listInstances, type Workload } from "../../workloads/scheduler/instances.ts";
import { listLeftBehind } from "../../workloads/scheduler/left-behind.ts";
import {
  migrationNeeds,
  migrationsMax,
  volumeRoomOf,
  volumesOfPlacement,
  whyNotTarget,
  whyNoTurn,
} from "../../workloads/scheduler/migratable.ts";
import { migratesInPlace } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { beginStep, endTarget, type Pass } from "../operation/move-target.ts";
import { readOperation } from "../operation/operation.ts";
import { startOperation } from "../operation/wave-plan.ts";
import { operations, targetId, targets, type TargetRow } from "../operation/state.ts";
import { busyVolume, prepare, sourceFault, vmMigration, type MigrationSpec } from "./kind.ts";
import { DrbdSecondPrimaryChanged } from "../../storage/drbd/events.ts";

/** With the commit's entry on top, the guest stands still for about 150 ms. */
const defaultPauseMs = 100;
/** For so long an auction that lacks some answers is repeated. */
const patienceMs = 15_000;

export const noPlacement = (id: string) => reject("not_found", `no placement ${id} is running`, "see: aether workload list");

export function decideMigrate(world: World, command: typeof MigrateInstance.Type): Decision {
  const {
    id,
    placement,
    to = null,
    cause = "request",
    pauseMs = defaultPauseMs,
    bytesPerSecond = null,
    verify,
    keepMs = 0,
  } = command;
  const source = world.get(placements, placement)?.row;
  if (source === undefined || source.ended !== null) return noPlacement(placement);
  const limits = { pauseMs, bytesPerSecond, ...(verify === true && { verify }), ...(keepMs > 0 && { keepMs }) };
  const spec: MigrationSpec = { placement, from: source.node, to, cause, limits };
  if (!isSettled(world)) return unsettledRefusal();
  const fault = sourceFault(world, spec);
  if (fault !== null) return reject("conflict", fault, sourceHint(world, source));
  if (to === source.node) return reject("conflict", `${instanceOf(placement)} is on ${to} already`, "name another node, or none");
  if (to !== null && findCandidate(world, to) === undefined)
    return reject("not_found", `there is no node ${to} with an agent`, "see: aether node list");
  if (world.get(migrations, id) !== undefined) return reject("conflict", `migration ${id} exists`, "choose another id");
  // A person's request waits for its turn as an operation. The cluster's own are made again later, when they may be needless.
  const wait = cause === "request" ? null : whyNoTurn(world, source.node, "requested");
  if (wait !== null) return reject("too_many", wait);
  const reason = cause === "request" ? "" : cause;
  return startOperation(world, vmMigration, id, { spec, targets: [{ node: source.node }], policy: { waves: [] }, reason });
}

/** A migration that waits for its auction. */
export interface Lot {
  readonly spec: MigrationSpec;
  readonly target: TargetRow;
  readonly workload: Workload;
  readonly source: Placement;
  readonly needs: readonly string[];
}

export function findLot(world: World, id: string): Lot | undefined {
  const row = world.get(operations, id)?.row;
  if (row?.kind !== vmMigration.name || row.stopped !== null || row.paused !== null || !isSettled(world)) return undefined;
  const spec = row.spec as MigrationSpec;
  const target = world.get(targets, targetId(id, spec.from))?.row;
  const source = world.get(placements, spec.placement);
  const workload = source && world.get(workloads, source.row.workload);
  if (target?.state !== "preparing" || source === undefined || workload === undefined) return undefined;
  if (sourceFault(world, spec) !== null || busyVolume(world, spec) !== null) return undefined;
  return { spec, target, workload, source, needs: migrationNeeds(world, workload, source) };
}

export function decideChoice(world: World, command: typeof ChooseMigrationTarget.Type, { at, bits }: DecideContext): Decision {
  const lot = findLot(world, command.id);
  const stored = world.get(operations, command.id);
  if (lot === undefined || stored === undefined) return nothing;
  const pass: Pass = { world, operation: readOperation(world, [vmMigration], stored), now: at };
  const bars = Object.groupBy(
    command.selection.nodes.filter((node) => node !== lot.spec.from),
    (node) => whyNotTarget(world, lot.workload, lot.source, node) ?? "",
  );
  const { "": nodes = [], ...barred } = bars;
  const selection = { nodes, others: command.selection.others };
  const auction = new WorkloadAuction(
    new Batch(world, command, bits),
    lot.workload,
    listInstances(world, lot.workload),
    selection,
  );
  const record = auction.rankTargets(lot.source, lot.needs, volumeRoomOf(world, lot.source.row));
  const isBusy = (node: string): boolean =>
    world.by(migrations, "node", node).filter(({ row }) => isOpen(row)).length >= migrationsMax.ofNode;
  const bids = record.bids.filter(([node]) => !isBusy(node));
  const [winner] = bids;
  if (winner !== undefined) {
    const placement = placementId(lot.workload.id, lot.source.row.slot, hash("sha256", `${bits}${command.id}`));
    const begun = beginMigration(world, command.id, lot, winner[0], { ...record, bids, placement });
    const opened = volumesOfPlacement(world, lot.source.row).flatMap(({ id, row }) =>
      row.drbd === undefined ? [] : DrbdSecondPrimaryChanged.of(id, { node: winner[0] }),
    );
    return { events: [begun, ...opened, ...beginStep(pass, lot.target, prepare)] };
  }
  if (record.bids.length > 0) return { events: renewed(pass, lot) };
  if (record.others.some(isUnheard) && at < lot.target.since + patienceMs) return nothing;
  const reasons = [...Object.keys(barred).slice(0, 3), ...record.others.map(tallyText)];
  const subject = lot.spec.to === null ? "no other node can" : `${lot.spec.to} cannot`;
  return { events: endTarget(pass, lot.target, "failed", [`${subject} take it`, ...reasons].join("; ")).events };
}

/** All bidders receive other machines, which can take hours. Such a wait must not count against the deadline of the auction. */
function renewed(pass: Pass, { target }: Lot): readonly DomainEvent[] {
  const [choose] = vmMigration.steps;
  return choose !== undefined && pass.now > target.since + 4 * patienceMs ? beginStep(pass, target, choose) : [];
}

type Begun = Parameters<typeof MigrationBegun.of>[1];

function beginMigration(world: World, id: string, lot: Lot, node: string, auction: Begun["auction"]): DomainEvent {
  const { row } = lot.source;
  const partyOf = (name: string, placement: string): Begun["source"] => {
    const { incarnation = 0, key } = world.get(agents, name)?.row ?? {};
    return { node: name, incarnation, key: key ?? "", placement };
  };
  const source = partyOf(row.node, lot.source.id);
  const target = partyOf(node, auction.placement);
  const generation = currentGeneration(world)?.generation ?? 1;
  const whenCutOff = cutOffChooser(world, lot.workload)(node);
  const siblings = world.by(placements, "workload", row.workload).filter((each) => each.row.slot === row.slot);
  const { refusals: _refusals, whenCutOff: _whenCutOff, ...same } = row;
  const placement = {
    ...(Object.fromEntries(Object.entries(same).filter(([key]) => key in madeFields)) as Begun["placement"]),
    node,
    incarnation: target.incarnation,
    n: auction.n,
    serial: Math.max(...siblings.map((each) => each.row.serial)) + 1,
    level: MigrationBegun.level,
    arrival: { migration: id, wasReady: isServing(row) },
    ...(generation > 1 && { generation }),
    ...(whenCutOff !== undefined && { whenCutOff }),
  };
  const volumes = volumesOfPlacement(world, row).flatMap(({ id: volume, row: { driver, location } }) =>
    migratesInPlace(driver) ? [] : { id: volume, driver, ...(location !== undefined && { location }) },
  );
  const machine = row.report?.state.machine as Begun["machine"];
  const { diskBytes, pooled } = volumeRoomOf(world, row);
  const room = { volumeBytes: diskBytes, ...(pooled && { volumePools: pooled }) };
  const limits = listLeftBehind(world, volumes).length === 0 ? lot.spec.limits : keepingSource(lot.spec.limits);
  return MigrationBegun.of(id, { source, target, auction, placement, machine, volumes, ...room, limits });
}

/** The source's copy must outlast what a restore has kept in it. A kept copy counts as verified, so the checksums are compared. */
const keepingSource = (limits: Begun["limits"]): Begun["limits"] => ({
  ...limits,
  verify: true,
  keepMs: Math.max(limits.keepMs ?? 0, replacedKeptMs),
});

/** What is not under QEMU does not migrate live, but follows its volumes. */
function sourceHint(world: World, source: PlacementRow): string {
  const volume = volumesOfPlacement(world, source).find(({ row }) => !migratesInPlace(row.driver));
  if (volume === undefined || templateOf(world, source)?.vm?.engine === "qemu")
    return `see: aether workload show ${source.workload}`;
  return `it follows its volumes: aether volume migrate ${volume.id}`;
}
