/** The leader's copy of the nodes that may be asked, and the fair selection among them. */
import { staleRouterTo } from "@aether/core/internal/cluster/agent/port-reuse-horizon";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Selection } from "@aether/core/internal/workloads/auction/commands";
import { Tallies } from "@aether/core/internal/workloads/auction/reasons";
import { fences, isProven, isWiped } from "@aether/core/internal/fencing/fence/state";
import type { World } from "@aether/core/internal/kernel/world";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { poolRules } from "@aether/core/internal/workloads/pool/state";
import { findCandidate, ineligibility, type Candidate } from "@aether/core/internal/workloads/placement/eligibility";
import type { Constraints } from "@aether/core/internal/workloads/spec/spec";

const turnsMax = 10_000;

const staleRouterAdvice = (node: string): string =>
  `the lost node ${node} may still route there; if it is off for good: aether node shutdown ${node} --force --reason gone`;

export class Candidates {
  readonly #world: World;
  readonly #nodes = new Map<string, Candidate>();
  /** Of each agent, what plans depend on. Most changes of its row are receipts that leave this as it is. */
  readonly #seen = new Map<string, string>();
  /** Nodes that have gained room, or are about to, since they were last asked. */
  readonly #preferred = new Set<string>();
  /** By the JSON of constraints that too many nodes match: the node whose turn was last. New ones go on from the latest of all. */
  readonly #turns = new Map<string, string>();
  #lastTurn = "";
  /** By node: a lost node that may still route traffic to this node's IP address. Until it is back or gone, this node gets no new work. */
  readonly #staleRouters = new Map<string, string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Reads the agent's row again. True when that matters to workloads. */
  refresh(name: string): boolean {
    const row = this.#world.get(agents, name)?.row;
    const candidate = findCandidate(this.#world, name);
    const proven = row && isProven(this.#world, name, row.incarnation) && this.#world.get(fences, name)?.row.proof?.by;
    const wiped = row && isWiped(this.#world, name, row.incarnation);
    const router = candidate && staleRouterTo(this.#world, name);
    if (router === undefined) this.#staleRouters.delete(name);
    else this.#staleRouters.set(name, router);
    const fence = [proven, wiped, row?.failoverIndex];
    const facts =
      row && JSON.stringify([candidate, fence, router, row.contact, row.left, row.handover, row.report?.state.strays]);
    if (facts === this.#seen.get(name)) return false;
    if (facts === undefined) this.#seen.delete(name);
    else this.#seen.set(name, facts);
    if (candidate === undefined) this.#nodes.delete(name);
    else this.#nodes.set(name, candidate);
    this.prefer(name);
    return true;
  }

  refreshAll(): void {
    for (const name of new Set([...this.#seen.keys(), ...Array.from(this.#world.all(agents), ({ id }) => id).toSorted()]))
      this.refresh(name);
  }

  prefer(name: string): void {
    if (this.#nodes.has(name)) this.#preferred.add(name);
    else this.#preferred.delete(name);
  }

  /** All that match, up to the pool's limit. Beyond it half the places go to preferred nodes, and the rest in turn. */
  select(constraints: Constraints): Selection {
    const eligible = new Array<string>();
    const others = new Tallies();
    for (const node of this.#nodes.values()) {
      const reason = ineligibility(node, constraints);
      const router = this.#staleRouters.get(node.name);
      if (reason !== null) others.add({ reason });
      else if (router === undefined) eligible.push(node.name);
      else others.add({ reason: "address", detail: staleRouterAdvice(router) });
    }
    const { biddersMax } = poolRules(this.#world, constraints.pool);
    eligible.sort();
    const nodes = eligible.length > biddersMax ? this.#inTurn(eligible, biddersMax, JSON.stringify(constraints)) : eligible;
    if (eligible.length > nodes.length) others.add({ reason: "not-asked" }, eligible.length - nodes.length);
    if (this.#nodes.size === 0) others.add({ reason: "agents", detail: "the cluster has none; see aether agent join --help" }, 0);
    return { nodes, others: others.list() };
  }

  asked(names: Iterable<string>): void {
    for (const name of names) if (this.#preferred.has(name) && !this.#makesRoom(name)) this.#preferred.delete(name);
  }

  #inTurn(sorted: readonly string[], places: number, key: string): readonly string[] {
    const last = this.#turns.get(key) ?? this.#lastTurn;
    const queue = [...sorted.filter((name) => name > last), ...sorted.filter((name) => name <= last)];
    const preferred = queue.filter((name) => this.#preferred.has(name));
    const chosen = new Set(
      [...new Set([...preferred.filter((name) => this.#makesRoom(name)), ...preferred])].slice(0, places >> 1),
    );
    for (const name of queue) if (chosen.size < places) chosen.add((this.#lastTurn = name));
    if (this.#turns.size >= turnsMax) this.#turns.clear();
    this.#turns.set(key, this.#lastTurn);
    return [...chosen].toSorted();
  }

  /** Whether instances on this node are being preempted. An auction without this node would preempt others. */
  #makesRoom(node: string): boolean {
    return this.#world.countBy(placements, "preempted", node) > 0;
  }
}
