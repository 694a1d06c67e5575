/** Which agents could go, because the other nodes have room for their work. The room is that of the nodes' own bids. */
import { agents } from "../../cluster/agent/state.ts";
import { zoneOfNode } from "../../cluster/cloud-instance/zone.ts";
import { machineSizeOf } from "../../cluster/machine-size/state.ts";
import type { World } from "../../kernel/world.ts";
import { Bidders } from "../../scheduling/auction/bidders.ts";
import { describeInstance, largestFirst, tryAdding, type Target, type Work } from "../../scheduling/demand/packing.ts";
import { AvailabilityBudget } from "../../scheduling/plan/availability-budget.ts";
import { mayOverlap } from "../../scheduling/plan/overlap.ts";
import type { Answers } from "../../scheduling/rebalance/shortlist.ts";
import { cloudDisks, isMounted } from "../../storage/cloud-disk/state.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation } from "../../workloads/bid/protocol.ts";
import { Ledger } from "../../workloads/capacity/ledger.ts";
import { findCandidate, whyNoNewWork } from "../../workloads/placement/eligibility.ts";
import { listInstances } from "../../workloads/placement/instances.ts";
import { hasRun, isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { addedAgents } from "./state.ts";
import { kindOfDisk, zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { findDiskSet } from "../../scheduling/disks/disk-set.ts";
import { constraintsOfSet } from "../../scheduling/disks/waiting-disks.ts";
import { describeDisks } from "../../scheduling/demand/waiting-work.ts";
import { successors } from "../../workloads/successor/state.ts";

const biddersMax = 1_000;

/** A daemon belongs to its node, and needs no room elsewhere. */
export const listWorkOn = (world: World, node: string): readonly Placement[] =>
  world.by(placements, "node", node).filter(({ row }) => isActive(row) && row.workloadType !== "daemon");

/** Whom to ask for the bids that {@link SpareRoom} needs, and about what. */
export function listBidders(world: World): { readonly names: readonly string[]; readonly needs: readonly string[] } {
  const carried = [...world.all(addedAgents)].flatMap(({ id }) => listWorkOn(world, id));
  const owners = [...new Set(carried.map(({ row }) => row.workload))].flatMap((id) => world.get(workloads, id) ?? []);
  const needs = new Set(owners.flatMap(({ id, row }) => needsIn(world, row.spec, id)));
  const names = world.count(addedAgents) === 0 ? [] : world.by(agents, "contact", "reachable").map(({ id }) => id);
  return { names: names.slice(0, biddersMax), needs: [...needs].toSorted() };
}

export class SpareRoom {
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #bidders: Bidders;
  #targets: readonly Target[];

  constructor(world: World, answers: Answers) {
    this.#world = world;
    this.#ledger = new Ledger(world);
    this.#bidders = new Bidders(world, this.#ledger, answers);
    this.#targets = Object.entries(answers).flatMap(([name, answer]) => this.#describeNode(name, answer) ?? []);
  }

  /** Whether the node's work fits on the others. If so, later calls find the work there, and the node gone. */
  tryRemoving(node: string): boolean {
    const received = this.#targets.find(({ name }) => name === node)?.work ?? [];
    const work = [...this.#listWork(node), ...received].toSorted(largestFirst);
    const others = this.#targets.filter(({ name }) => name !== node);
    // The auctions may choose otherwise than this estimate. Nothing is interrupted unless one node has room for all, in any order.
    const interrupts =
      work.some(({ disks }) => disks > 0) || listWorkOn(this.#world, node).some(({ row }) => row.exclusive === true);
    const after = interrupts ? this.#moveTogether(work, others) : this.#moveEach(work, others, others);
    this.#targets = after ?? this.#targets;
    return after !== undefined;
  }

  #moveTogether(work: readonly Work[], all: readonly Target[]): readonly Target[] | undefined {
    for (const target of all) {
      const after = this.#moveEach(work, all, [target]);
      if (after !== undefined) return after;
    }
    return undefined;
  }

  /** As in an auction, the emptiest node wins. */
  #moveEach(work: readonly Work[], all: readonly Target[], allowed: readonly Target[]): readonly Target[] | undefined {
    const names = new Set(allowed.map(({ name }) => name));
    let targets = all;
    for (const each of work) {
      const able = targets.filter(({ name }) => names.has(name) && this.#canRun(name, each));
      const [best] = able
        .flatMap((target) => tryAdding(this.#world, target, each, targets) ?? [])
        .toSorted((a, b) => b.score - a.score);
      if (best === undefined) return undefined;
      targets = targets.map((target) => (target.name === best.filled.name ? best.filled : target));
    }
    return targets;
  }

  #canRun(node: string, { name, ports, bound }: Work): boolean {
    const spec = bound === undefined ? this.#world.get(workloads, name)?.row.spec : undefined;
    if (spec === undefined) return true;
    if (ports.some((port) => this.#ledger.isPortTaken(node, port) || this.#ledger.isEntrancePort(node, port))) return false;
    return !("reason" in this.#bidders.admit(node, spec.constraints, needsIn(this.#world, spec, name)));
  }

  #listWork(node: string): readonly Work[] {
    const world = this.#world;
    const instances = listWorkOn(world, node).flatMap(({ row }) => {
      const workload = world.get(workloads, row.workload);
      return workload === undefined ? [] : describeInstance(world, workload, row.reservation, new Set([row.slot]));
    });
    const disks = world.by(cloudDisks, "node", node).map((disk): Work => {
      const place = { zone: zoneOfDisk(world, disk.row), diskKind: kindOfDisk(world, disk.row) };
      const constraints = constraintsOfSet(world, findDiskSet(world, disk));
      return describeDisks({ ...place, disks: [disk.id], reservation: noReservation, constraints });
    });
    return [...instances, ...disks];
  }

  #describeNode(name: string, answer: unknown): Target | undefined {
    const world = this.#world;
    const node = findCandidate(world, name);
    if (node?.unavailable !== null || whyNoNewWork(node) !== null || !isBidAnswer(answer)) return undefined;
    const place = {
      ...node,
      zone: zoneOfNode(world, name) ?? "",
      size: "",
      facts: machineSizeOf(world, name),
      offer: answer.offer,
    };
    const { reserved } = this.#ledger.account("node", name);
    return { name, places: [place], reserved, disks: world.countBy(cloudDisks, "node", name), work: [] };
  }
}

/** Whether a drain that begins now would move all work at once. An instance that must stop for its move needs its workload's budget. */
export function isReadyToDrain(world: World, node: string, quietMs: number, now: number): boolean {
  const carried = listWorkOn(world, node);
  const disks = world.by(cloudDisks, "node", node);
  const interrupts = disks.length > 0 || carried.some(({ row }) => row.exclusive === true);
  const canMove = (placement: Placement): boolean => {
    const { row } = placement;
    const workload = world.get(workloads, row.workload);
    if (workload === undefined || !hasRun(row) || row.run !== workload.row.run) return false;
    // A drain waits for a job's end. That is no reason to keep a node which short jobs visit, but nothing is interrupted for it.
    if (row.workloadType === "job") return !interrupts && now < row.placed.at + quietMs;
    const { template } = workload.row.spec;
    if (template.kind === "vm" || (hasSharedNetwork(template) && !interrupts)) return false;
    return (
      mayOverlap(world, placement) ||
      new AvailabilityBudget(world, workload, listInstances(world, workload), now).tryTakeDown(placement, "move")
    );
  };
  const awaitsWork = world.countBy(successors, "node", node) > 0;
  return !awaitsWork && disks.every(({ row }) => isMounted(row)) && carried.every(canMove);
}
