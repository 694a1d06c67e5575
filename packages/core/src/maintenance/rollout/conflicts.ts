/** The budgets that a rollout keeps besides its own: of entrances, of daemons, and of other deployments that select the node. */
import { agents } from "../../cluster/agent/state.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import type { World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import { poolOf } from "../../workloads/pool/state.ts";
import { findCandidate, mismatch } from "../../workloads/placement/eligibility.ts";
import { isReady, type Workload } from "../../workloads/placement/instances.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Conflict } from "../operation/kind.ts";
import { activeNodesOf, operations } from "../operation/state.ts";
import { nodeSystems, rollouts, selects } from "./state.ts";

/** No drain moves a proxy, and entrances have no budget of their own. */
export const entranceConflict =
  (world: World): Conflict =>
  (node, busy) => {
    const other = world.get(entrances, node) && [...world.all(entrances)].find(({ id }) => busy.has(id));
    return other === undefined ? null : `entrances go one at a time, and ${other.id} is under way`;
  };

/** Only a `max_unavailable` that the daemon's file states counts. With the default of 1, any daemon would slow every rollout to one node. */
export function daemonConflict(world: World): Conflict {
  const limiting = world
    .by(workloads, "type", "daemon")
    .filter(({ row: { spec } }) => spec.maxUnavailable > 1 || spec.limitsRollouts === true);
  const budgets = limiting.map((daemon) => ({
    ...daemon,
    unready: findUnreadyNodes(world, daemon.id),
    taken: collectDown([], (node) => runsOn(world, daemon, node)),
  }));
  return (node, busy) => {
    for (const { id, row, unready, taken } of budgets) {
      if (!world.by(placements, "instance", `${id}.${node}`).some((each) => isReady(world, each))) continue;
      const down = [...new Set([...unready, ...taken(busy)])];
      if (down.length >= row.spec.maxUnavailable)
        return `the daemon ${id} has max_unavailable = ${row.spec.maxUnavailable}, and is down on ${down.slice(0, 5).join(", ")}`;
    }
    return null;
  };
}

/** Gives those of `unavailable` and of the busy nodes that count. In a pass nodes only become busy, so each is asked about once. */
function collectDown(unavailable: Iterable<string>, counts: (node: string) => boolean) {
  const asked = new Set<string>();
  const down = new Set([...unavailable].filter(counts));
  return (busy: ReadonlySet<string>): ReadonlySet<string> => {
    for (const node of asked.size === busy.size ? [] : busy) {
      if (!asked.has(node) && counts(node)) down.add(node);
      asked.add(node);
    }
    return down;
  };
}

/** As in the daemon's own updates, a node that is silent or off duty does not count. The deployment's budget counts those. */
function findUnreadyNodes(world: World, daemon: string): readonly string[] {
  const living = world.by(placements, "workload", daemon).filter(({ row }) => row.ended === null);
  const unready = living.filter((each) => !isReady(world, each)).map(({ row }) => row.node);
  return unready.filter((node) => findCandidate(world, node)?.unavailable === null);
}

function runsOn(world: World, { row }: Workload, node: string): boolean {
  const candidate = findCandidate(world, node);
  return candidate !== undefined && mismatch(candidate, row.spec.constraints) === null;
}

/** A budget is for all nodes that the deployment selects, also for those that a deployment with more conditions has. */
export function countsFor(world: World, name: string, node: string): boolean {
  const owner = world.get(nodeSystems, node)?.row.deployment;
  const deployment = world.get(hostDeployments, name)?.row;
  const profile = owner === undefined || owner === name ? undefined : world.get(agents, node)?.row.profile;
  return deployment === undefined || profile === undefined
    ? owner === name
    : selects(deployment, profile, poolOf(world, profile));
}

/** Only a rollout that has nodes under way holds others up, so one that is paused or blocked does not block them. */
export function deploymentConflict(world: World, own: string): Conflict {
  const others = [...world.all(rollouts)].flatMap(({ id: name, row: { history } }) => {
    const operation = name === own ? undefined : world.get(operations, history[0]?.operation ?? "");
    const isAtWork = operation !== undefined && activeNodesOf(world, operation.id).length > 0;
    return isAtWork ? { name, budget: operation.row.policy.maxUnavailable } : [];
  });
  if (others.length === 0) return () => null;
  const unavailable = new Set(world.by(agents, "has", "unavailable").map(({ id }) => id));
  const budgets = others.map((one) => ({ ...one, down: collectDown(unavailable, (node) => countsFor(world, one.name, node)) }));
  return (node, busy) => {
    if (unavailable.has(node)) return null;
    const full = budgets.find(({ name, budget, down }) => countsFor(world, name, node) && down(busy).size >= budget);
    return full === undefined ? null : `the rollout of ${full.name} selects it too, and allows ${full.budget} to be unavailable`;
  };
}
