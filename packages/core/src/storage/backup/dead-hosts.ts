/** restic takes another host's lock for stale only after 30 minutes. A fence proves that sooner, so running jobs are told of fenced hosts. */
import { agents, agentSupports } from "../../cluster/agent/state.ts";
import { fences, isProven } from "../../fencing/fence/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeJobDeadHostsNamed } from "../job/events.ts";
import { deadHostsMax } from "../job/limits.ts";
import type { DeadHost } from "../job/shapes.ts";
import { usesRepository, type VolumeJob } from "../job/state.ts";

/** Keeps the job's list up to date, so a host that returns is taken off it. Agents report host names only to a cluster that has the feature. */
export function nameDeadHosts(world: World, { id, row: { order, task } }: VolumeJob): readonly DomainEvent[] {
  if (order === null || !usesRepository(task) || !agentSupports(world, order.node, "lockReleases")) return [];
  const hosts = listDeadHosts(world);
  return isSameJson(hosts, order.deadHosts ?? []) ? [] : [VolumeJobDeadHostsNamed.of(id, { hosts })];
}

/** A lock names only its host. So a name counts only if every node that has it is off. An older agent may have any name. */
function listDeadHosts(world: World): readonly DeadHost[] {
  const newestFirst = world.by(fences, "state", "proven").toSorted((a, b) => b.row.since - a.row.since);
  const hostNames = new Set(newestFirst.flatMap(({ id }) => world.get(agents, id)?.row.report?.state.hostName ?? []));
  const hosts = [...hostNames].flatMap((name) => {
    const nodes = [...world.by(agents, "has", `host-name/${name}`), ...world.by(agents, "has", "no-host-name")];
    if (!nodes.every(({ id }) => isOff(world, id))) return [];
    return { name, offAt: Math.max(...nodes.map(({ id }) => world.get(fences, id)?.row.proof?.at ?? 0)) };
  });
  return hosts.slice(0, deadHostsMax).toSorted((a, b) => byText(a.name, b.name));
}

/** The end of a lease stops a node's singletons, and its restic may work on. */
function isOff(world: World, node: string): boolean {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agent.contact === "reachable") return false;
  return isProven(world, node, agent.incarnation) && world.get(fences, node)?.row.proof?.by !== "lease";
}
