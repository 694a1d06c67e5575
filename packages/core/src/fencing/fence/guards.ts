/**
 * What keeps a node from being switched off.
 *
 * Invariant: no fence switches off a locked node, or a member that the quorum needs, even at an operator's request. The other holds stop
 * only automatic fences, where the silence may have a harmless cause.
 */
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import { isDrained } from "../../cluster/agent/transitions.ts";
import { votersNeeded, type Absence } from "../../cluster/disruption/quorum-can-spare.ts";
import { describeDisruption, disruptionBeside } from "../../cluster/disruption/state.ts";
import { fencings } from "../levels/state.ts";
import { currentGeneration, generations } from "../../cluster/generation/state.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { mayVote } from "../../cluster/member/quorum.ts";
import { joinedMembers, members } from "../../cluster/member/state.ts";
import type { Duty } from "../../cluster/member/transitions.ts";
import { placements } from "../../workloads/placement/state.ts";
import { poolAmong, poolOf, poolRules, selectingPools } from "../../workloads/pool/state.ts";
import { isTakenDown } from "../../maintenance/operation/state.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { powers } from "../power/state.ts";
import type { Cause } from "./events.ts";
import { isFencedOff, isProven, type FenceRow } from "./state.ts";

type Held = FenceRow["hold"];

/** Whether `aether node power` or an operation is taking the node down. */
export const isGoingDown = (world: World, node: string): boolean =>
  world.countBy(powers, "down", node) > 0 || isTakenDown(world, node);
const isBooting = (world: World, node: string): boolean => world.countBy(powers, "booting", node) > 0;

/** Why the quorum cannot spare this node, by what the rows show; null when it can, or the node is no member. */
export function quorumShortfall(world: World, node: string, absence: Absence): string | null {
  if (world.get(members, node) === undefined) return null;
  const voters = joinedMembers(world).filter(mayVote);
  const disruption = disruptionBeside(world, node);
  const isAway = (name: string): boolean => name === disruption?.node || isFencedOff(world, name) || isGoingDown(world, name);
  // A member that is shutting down does not count: it loses its vote as soon as the others seem to be a quorum, and they do until this
  // node's absence is noticed.
  const speaks = world.get(members, node)?.row.contact === "reachable";
  const keepsVote = (duty: Duty): boolean => duty !== "joining" && !(speaks && duty === "shutting-down");
  const left = voters.filter(
    ({ name, duty, contact }) => name !== node && keepsVote(duty) && contact === "reachable" && !isAway(name),
  );
  if (left.length >= votersNeeded(voters.length - 1, absence)) return null;
  const cause = disruption?.node ? `; ${describeDisruption(disruption)}` : "";
  return `without it ${left.length} of ${voters.length} members are left, which is no quorum${cause}`;
}

const sum = (counts: ReadonlyMap<string, number>): number => [...counts.values()].reduce((a, b) => a + b, 0);

/** Finds the guard that holds a fence back. It caches its counts of the pools, so use an instance for one state of the world only. */
export class Guards {
  readonly #world: World;
  #silent: ReadonlyMap<string, number> | undefined;
  #all: ReadonlyMap<string, number> | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  holdOf(node: string, cause: Cause, absence: Absence = "stop"): Held {
    const lock = this.#world.get(fencings, node)?.row.lock ?? null;
    if (lock !== null) return { hold: "lock", evidence: `${lock.by} has locked it: ${lock.because}`.slice(0, 500) };
    return this.#quorum(node, absence) ?? (cause === "operator" ? null : this.#needsOperator(node));
  }

  /** A failover cuts no power, so it cannot harm a workload that stays. The pool's guard is the only one that comes after that one. */
  holdsFailover(node: string, cause: Cause, pool: string): boolean {
    const held = this.holdOf(node, cause);
    return (held?.hold === "stay" ? this.#pool(pool) : held) !== null;
  }

  #quorum(node: string, absence: Absence): Held {
    const evidence = quorumShortfall(this.#world, node, absence);
    return evidence === null ? null : { hold: "quorum", evidence };
  }

  #needsOperator(node: string): Held {
    if (isBooting(this.#world, node)) return { hold: "boot", evidence: "an operator has just switched it on or reset it" };
    const agent = this.#world.get(agents, node)?.row;
    if (agent === undefined) return null;
    const heardIn = this.#world.count(generations) === 0 ? undefined : agent.report?.stamp.epoch.generation;
    if (heardIn !== undefined && heardIn !== currentGeneration(this.#world)?.generation)
      return { hold: "recovery", evidence: "it has not spoken since the recovery, and may serve the cluster before" };
    // A drain on the vendor's notice is no maintenance: nobody will bring the node back.
    if (isDrained(agent.duty) && agent.report?.state.isReclaimed !== true)
      return { hold: "maintenance", evidence: "it is being drained for maintenance" };
    const protection = whyProtected(this.#world, node);
    if (protection !== null) return { hold: "maintenance", evidence: protection };
    const [staying] = this.#world.by(placements, "staying", node);
    if (staying !== undefined) return { hold: "stay", evidence: `it runs ${staying.row.workload}, which stays there` };
    return this.#pool(poolOf(this.#world, agent.profile));
  }

  #pool(pool: string): Held {
    const { fenceGuardNodes, fenceGuardPercent } = poolRules(this.#world, pool);
    this.#silent ??= this.#count(["suspected", "lost"].flatMap((contact) => this.#world.by(agents, "contact", contact)));
    const silent = sum(this.#silent);
    const silentHere = this.#silent.get(pool) ?? 0;
    if (silent < fenceGuardNodes) return null;
    this.#all ??= this.#count(this.#world.by(agents, "standing", "active"));
    const held = (some: number, all: number, where: string): Held =>
      100 * some <= fenceGuardPercent * all
        ? null
        : { hold: "pool", evidence: `${some} of ${all} nodes of ${where} are silent, so the fault may be the network's` };
    const here = held(silentHere, this.#all.get(pool) ?? 0, `pool ${pool}`);
    // A small pool may never have `fenceGuardNodes` silent nodes, so then the share of the whole cluster decides.
    return here === null || silentHere >= fenceGuardNodes ? here : held(silent, sum(this.#all), "the cluster");
  }

  #count(nodes: readonly Stored<AgentRow>[]): ReadonlyMap<string, number> {
    const selecting = selectingPools(this.#world);
    const counts = new Map<string, number>();
    for (const { id, row } of nodes) {
      if (row.duty !== "on-duty" || isProven(this.#world, id, row.incarnation)) continue;
      const pool = poolAmong(selecting, row.profile);
      counts.set(pool, (counts.get(pool) ?? 0) + 1);
    }
    return counts;
  }
}
