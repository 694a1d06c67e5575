/** Where a drain would move a node's volumes: the migrations' auctions on the nodes' present offers, each taking room from the next. */
import { agents } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import type { PlannedMove } from "../../maintenance/drain-plan/shapes.ts";
import { holderOfThing } from "../../maintenance/operation/state.ts";
import { showLeftBehind } from "../../scheduling/mobility/left-behind.ts";
import { holdsUpDrain } from "../../scheduling/mobility/migratable.ts";
import { usersOfVolume, isResponding } from "../../storage/failover/volume-failover.ts";
import { listTiedVolumes, type Volume } from "../../storage/volume/state.ts";
import { volumeNameField } from "../../workloads/names/resolve.ts";
import { Tallies } from "../../workloads/auction/reasons.ts";
import { Ledger } from "../../workloads/capacity/ledger.ts";
import { findCandidate, ineligibilityForNew } from "../../workloads/placement/eligibility.ts";
import { instanceOf } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { chooseNode, constraintsOfMove, describeDemand, roomOfMove, type MoveDemand } from "./choose.ts";
import { findMachine, formatRefusal, planDrainMove } from "./drain.ts";
import type { MovePlan } from "./plan.ts";
import { keepsImage } from "./protocol.ts";
import { openMoveOf } from "./state.ts";
import { roomBytesOf } from "../../storage/volume/usage.ts";
import { explainComingSwitchover } from "../../storage/standby/switchover.ts";
import { chooseNode as chooseDiskNode, describeLot, type DiskLot } from "../disk/choose.ts";
import { reviewWithoutTarget } from "../disk/drain.ts";
import { findDisk } from "../../storage/cloud-disk/users.ts";
import { findDiskSet, roomOfSet } from "../../scheduling/disks/disk-set.ts";

/** A set with a `demand` needs an auction. For any other, `move` is complete. */
export interface VolumeSet {
  readonly move: PlannedMove;
  readonly demand?: MoveDemand;
  /** Of volumes on cloud disks. They are copied only if the disks cannot move. */
  readonly lot?: DiskLot;
}

/** In the order in which the drain would move them. */
export function listVolumeSets(world: World, node: string): readonly VolumeSet[] {
  const sets: VolumeSet[] = [];
  const listed = new Set<string>();
  for (const volume of listTiedVolumes(world, node).toSorted((a, b) => byText(a.id, b.id))) {
    if (listed.has(volume.id) || explainComingSwitchover(world, volume) !== null) continue;
    const lot = findDiskLot(world, volume);
    const set = { ...findSet(world, volume), ...(lot && { lot }) };
    for (const { id } of set.move.volumes) listed.add(id);
    sets.push(set);
  }
  return sets;
}

/** Whom to ask for a bid, and about what. The node itself must be able to send. */
export function listMoveBidders(world: World, node: string, sets: readonly VolumeSet[]) {
  const demands = sets.flatMap(({ demand }) => demand ?? []);
  const lots = sets.flatMap(({ lot }) => lot ?? []);
  const names = [
    ...demands.flatMap(({ plan }) => [node, ...selectNodes(world, plan).nodes]),
    ...lots.flatMap(({ nodes }) => nodes),
  ];
  const needs = [...demands, ...lots].flatMap((demand) => [...demand.needs, ...demand.backupNeeds]);
  return { names: [...new Set(names)], needs: [...new Set(needs)] };
}

export function estimateMoves(
  world: World,
  sets: readonly VolumeSet[],
  answers: Record<string, unknown>,
): readonly PlannedMove[] {
  const ledger = new Ledger(world);
  const movedDisks = new Set<string>();
  return sets.flatMap(({ move, demand, lot }) => {
    if (lot !== undefined) {
      if (movedDisks.has(lot.set.first.id)) return [];
      const ofDisks = estimateDiskMove(world, lot, answers, ledger);
      if (ofDisks !== null) {
        movedDisks.add(lot.set.first.id);
        return ofDisks;
      }
    }
    if (demand === undefined) return move;
    const chosen = chooseNode(world, demand, { selection: selectNodes(world, demand.plan), answers, ledger });
    if ("why" in chosen) return { volumes: move.volumes, users: move.users, whyNot: chosen.why };
    ledger.charge("node", chosen.node, roomOfMove(world, demand));
    return { ...move, to: chosen.node };
  });
}

function findDiskLot(world: World, { row }: Volume): DiskLot | undefined {
  const disk = findDisk(world, row);
  if (disk?.row.state !== "kept" || !isResponding(world, row.node)) return undefined;
  const lot = describeLot(world, findDiskSet(world, disk));
  return { ...lot, nodes: lot.nodes.filter((node) => node !== row.node) };
}

/** Null if the volumes would be copied. A move without `to` waits for a new node. */
function estimateDiskMove(world: World, lot: DiskLot, answers: Record<string, unknown>, ledger: Ledger): PlannedMove | null {
  const move = { ...showVolumes(world, lot.set.volumes), movesDisk: true };
  const chosen = chooseDiskNode(world, lot, answers, ledger);
  if ("node" in chosen) {
    ledger.charge("node", chosen.node, roomOfSet(world, lot.set));
    return { ...move, to: chosen.node };
  }
  const outcome = reviewWithoutTarget(world, lot.set, chosen.why);
  return outcome && (outcome.state === "staying" ? { ...move, whyNot: outcome.detail } : move);
}

function findSet(world: World, volume: Volume): VolumeSet {
  const alone = showVolumes(world, [volume]);
  if (!supports(world, "drainedVolumes")) return { move: { ...alone, whyNot: formatRefusal(refuseFeature("drainedVolumes")) } };
  const begun = openMoveOf(world, volume.id)?.row;
  if (begun !== undefined) return { move: { ...showVolumes(world, begun.volumes), to: begun.target.node } };
  if (holderOfThing(world, `volume/${volume.id}`) !== undefined) return { move: alone };
  const running = planDrainMove(world, volume);
  const planned = "rejected" in running && stopsForDrain(world, volume) ? planDrainMove(world, volume, true) : running;
  if ("rejected" in planned) return { move: { ...alone, whyNot: formatRefusal(planned) } };
  const { plan } = planned;
  const leftBehind = showLeftBehind(
    world,
    plan.volumes.filter((move) => !keepsImage(move)),
  );
  return { move: { ...showVolumes(world, plan.volumes), ...leftBehind }, demand: describeDemand(world, plan) };
}

/** Whether a machine has the volume, and a drain stops that machine if it cannot migrate. */
function stopsForDrain(world: World, volume: Volume): boolean {
  const machine = findMachine(world, volume)?.row;
  const workload = machine && world.get(workloads, machine.workload);
  return machine !== undefined && workload !== undefined && !holdsUpDrain(world, workload, machine);
}

function showVolumes(world: World, volumes: readonly { readonly id: string }[]): PlannedMove {
  const users = volumes.flatMap(({ id }) => usersOfVolume(world, id)).map(({ id }) => instanceOf(id));
  const sized = volumes.map(({ id }) => ({ id, ...volumeNameField(world, id), sizeBytes: roomBytesOf(world, id) }));
  return { volumes: sized, users: [...new Set(users)].toSorted() };
}

function selectNodes(world: World, plan: MovePlan) {
  const { from, to } = plan;
  if (to !== null) return { nodes: [to], others: [] };
  const constraints = constraintsOfMove(world, plan);
  const storages = plan.volumes.map((move) => move.to);
  const nodes: string[] = [];
  const others = new Tallies();
  for (const { id } of world.by(agents, "standing", "active")) {
    const candidate = findCandidate(world, id);
    if (id === from || candidate === undefined) continue;
    const reason = ineligibilityForNew(candidate, constraints, storages);
    if (reason === null) nodes.push(id);
    else others.add({ reason });
  }
  return { nodes, others: others.list() };
}
