/** Injects membership operations: leader transfers, drains, growth, departures, and direct Raft changes, including invalid ones. */
import { applyConfigChange } from "@aether/raft/internal/core/config-change";
import type { Change, Membership } from "@aether/raft/internal/types";
import { isQuorum } from "../checks/history.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterName } from "../world/names.ts";
import { insist, joinCluster } from "../cluster/newcomers.ts";
import type { Running, SimNode } from "../cluster/node.ts";
import { isSettled } from "../cluster/soundness.ts";
import type { Stream } from "../world/stream.ts";

/** Nodes that a growing cluster may come to have, those that have left included. */
const nodesMax = 7;
type Leader = Running & { readonly node: SimNode };

/** A number that is nobody's. */
const nobody = 9_999;

export class MemberFaultInjector {
  readonly counts = { transfers: 0, drains: 0, growths: 0, leaves: 0, joints: 0, changes: 0, refusedChanges: 0 };
  readonly #cluster: Cluster;
  readonly #asking = new Set<SimNode>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Some runs begin in the middle of a change. */
  begin(): void {
    const chance = this.#cluster.stream("faults/first change");
    if (!chance.chance(this.#cluster.plan.beginsWithChange)) return;
    if (chance.chance(0.5)) this.grow();
    else this.change();
  }

  /** Has a node without a member number ask to join, unless it is asking already. */
  comeBack(node: SimNode): void {
    if (this.#asking.has(node) || node.gone) return;
    this.#asking.add(node);
    joinCluster(this.#cluster, node, () => this.#asking.delete(node));
  }

  transfer(): void {
    const chance = this.#cluster.stream("faults/transfer");
    const to = chance.pick(this.#cluster.nodes).member;
    const leader = this.#cluster.leader();
    if (leader === undefined || to === null) return;
    this.counts.transfers += 1;
    leader.driver.transfer(to, 1_000).catch(() => undefined);
  }

  /** Drains a random node, or puts it back on duty. The rules may refuse. */
  drain(): void {
    const chance = this.#cluster.stream("faults/drain");
    const type = chance.chance(0.5) ? "DrainNode" : "UndrainNode";
    this.counts.drains += 1;
    this.#cluster.order({ type, id: chance.pick(this.#cluster.nodes).name });
  }

  /** One more node is wanted; it comes with an empty disk. */
  grow(): void {
    const { nodes } = this.#cluster;
    if (nodes.length >= nodesMax || nodes.some(({ member, gone }) => member === null && !gone)) return;
    this.counts.growths += 1;
    const node = this.#cluster.add();
    this.#cluster.world.record(node.name, "is wanted");
    insist(this.#cluster, { type: "ScaleCluster", id: clusterName, size: nodes.length });
    this.comeBack(node);
  }

  /**
   * A node is to leave for good, with or without force, if healthy disks are a quorum of those that stay. The rules may refuse; who has
   * been refused stays.
   */
  leave(): void {
    const chance = this.#cluster.stream("faults/leave");
    const node = chance.pick(this.#cluster.nodes);
    const force = chance.chance(0.5);
    const staying = this.#cluster.nodes.filter(({ gone, member }) => !gone && member !== null);
    const leader = this.#cluster.leader();
    if (node.gone || leader === undefined || staying.length < 3 || !isSettled(this.#cluster)) return;
    const going = staying.filter((one) => one === node || one.leaving);
    const changes = going.map(({ member }) => ({ op: "remove", id: member as number }) as const);
    const { membership } = leader.driver.status();
    // The learners that stay become voters, also one whose damaged disk is not found out yet.
    const promoted = staying
      .filter((one) => !going.includes(one) && membership.learners.includes(one.member as number))
      .map(({ member }) => ({ op: "addVoter", id: member as number }) as const);
    if (![changes, [...changes, ...promoted]].every((some) => this.#keepsIntactQuorum(membership, some))) return;
    node.leaving = true;
    this.counts.leaves += 1;
    this.#cluster.world.record(node.name, `is told to leave${force ? ", by force" : ""}`);
    this.#cluster.order({ type: "ShutDownNode", id: node.name, ...(force ? { force, reason: "simulated" } : {}) });
  }

  /**
   * Two voters become learners in one step, or one does while learners become voters: that takes a joint membership. What the
   * rows want is restored by the membership controller. Only while every disk is healthy, for a few of them may then decide alone.
   */
  changeSeveral(): void {
    const { nodes, history, world } = this.#cluster;
    const leader = this.#cluster.leader();
    const intact = nodes.every((one) => one.gone || (one.member !== null && !one.mayBeLost));
    // The last condition holds while a membership change has been sent but not yet applied.
    if (leader === undefined || !intact || history.newestChange > history.top) return;
    const chance = this.#cluster.stream("faults/joint");
    const { voters, learners } = leader.driver.status().membership;
    const some = voters.map((id) => ({ id, place: chance.next() })).toSorted((a, b) => a.place - b.place);
    const down = some.slice(0, learners.length === 0 ? 2 : 1).map(({ id }) => ({ op: "addLearner", id }) as const);
    const up = learners.map((id) => ({ op: "addVoter", id }) as const);
    if (voters.length < 3 || !this.#keepsIntactQuorum(leader.driver.status().membership, [...down, ...up])) return;
    this.counts.joints += 1;
    world.record(leader.node.name, `is asked for ${[...down, ...up].map(({ op, id }) => `${op} ${id}`).join(", ")} at once`);
    leader.driver.change([...down, ...up], new Uint8Array(0), 5_000).catch(() => undefined);
    this.hurry(leader);
  }

  /**
   * Changes Raft's membership directly, bypassing the members' rows, so that the controller has to undo it. Some changes are nonsense:
   * unknown numbers, duplicates, or no-ops. Intact disks always remain a quorum of the voters.
   */
  change(): void {
    const chance = this.#cluster.stream("faults/change");
    const leader = this.#cluster.leader();
    const changes = this.#drawChanges(chance);
    const settled = this.#cluster.plan.changesInARow > 0 || isSettled(this.#cluster);
    if (leader === undefined || !settled) return;
    this.#ask(leader, changes);
    this.hurry(leader);
  }

  /**
   * Asks the leader for a change while others may be in progress, so that it has to queue it, and sometimes cuts the leader off before it
   * learns the outcome. Only in the profile `changes`, which damages no disk.
   */
  hurry(leader: Leader): void {
    const { plan, world } = this.#cluster;
    const chance = this.#cluster.stream("faults/changes in a row");
    if (!chance.chance(plan.changesInARow)) return;
    this.#ask(leader, this.#drawChanges(chance));
    if (!chance.chance(0.5)) return;
    world.after(chance.around(3 * plan.network.meanMs), null, "cut off", () => {
      if (world.now < this.#cluster.faultsEndAt) this.#cluster.cutOff(leader.node);
    });
  }

  #ask(leader: Leader, changes: readonly Change[]): void {
    if (!this.#keepsIntactQuorum(leader.driver.status().membership, changes)) return;
    this.counts.changes += 1;
    this.#cluster.world.record(leader.node.name, `is asked to ${changes.map(({ op, id }) => `${op} ${id}`).join(", ")}`);
    leader.driver.change(changes, new Uint8Array(), 1_000).catch((error: Error) => {
      if (error.name === "ChangeRefused") this.counts.refusedChanges += 1;
      else this.#cluster.failed(error);
    });
  }

  /**
   * Whether intact disks would be a quorum of the membership after these changes. A member whose disk may be lost can still be a voter, and
   * must not be left to decide alone. A node that was told to leave does not count, since it may be gone at any time. Changes that Raft
   * will refuse pass, because they alter nothing.
   */
  #keepsIntactQuorum(membership: Membership, changes: readonly Change[]): boolean {
    const after = applyConfigChange(membership, { changes, transition: "auto", leave: false, context: new Uint8Array() });
    const intact = this.#cluster.nodes
      .filter((one) => one.member !== null && !one.mayBeLost && !one.leaving)
      .map(({ member }) => member);
    return "reason" in after || isQuorum(after, (id) => intact.includes(id));
  }

  /**
   * Draws one to three changes. A number that a node has is never removed: the controller would want it back, and a removed number is never
   * admitted again.
   */
  #drawChanges(chance: Stream): Change[] {
    const members = this.#cluster.nodes.flatMap(({ member }) => (member === null ? [] : [member]));
    const given = Array.from({ length: Math.max(0, ...members) }, (_, i) => i + 1);
    const retired = [...given.filter((id) => !members.includes(id)), nobody];
    return Array.from({ length: 1 + chance.below(3) }, () => {
      const op = chance.pick(["addVoter", "addLearner", "addLearner", "remove"] as const);
      const known = chance.chance(0.9) || op === "addVoter";
      if (op === "remove" || members.length === 0) return { op, id: chance.pick(retired) };
      return { op, id: known ? chance.pick(members) : nobody };
    });
  }
}
