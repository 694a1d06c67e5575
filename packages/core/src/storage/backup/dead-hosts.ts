/** restic takes another host's lock for stale only after 30 minutes. A fence proves that sooner, so running jobs are told of fenced hosts. */
import { agents } from "../../cluster/agent/state.ts";
import { fences, isProven } from "../../fencing/fence/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeJobDeadHostsNamed } from "../job/events.ts";
import { deadHostsMax } from "../job/limits.ts";
import { lockLifeMs } from "../job/waits.ts";
import type { DeadHost } from "../job/shapes.ts";
import { usesRepository, type VolumeJob } from "../job/state.ts";

/** Keeps the job's list up to date, so a host that returns is taken off it. */
export function nameDeadHosts(world: World, { id, row: { order, task, startedAt } }: VolumeJob): readonly DomainEvent[] {
  if (order === null || !usesRepository(task)) return [];
  const hosts = listDeadHosts(world, startedAt ?? 0);
  return isSameJson(hosts, order.deadHosts ?? []) ? [] : [VolumeJobDeadHostsNamed.of(id, { hosts })];
}

/** A lock names only its host. So a name counts only if every node that has it is off. A node that reports no name may have any. */
function listDeadHosts(world: World, startedAt: number): readonly DeadHost[] {
  const newestFirst = [...listFencedHosts(world), ...listReplacedHosts(world, startedAt)].toSorted((a, b) => b.offAt - a.offAt);
  const hosts = [...new Set(newestFirst.map(({ name }) => name))].flatMap((name) => {
    const nodes = [...world.by(agents, "has", `host-name/${name}`), ...world.by(agents, "has", "no-host-name")];
    if (!nodes.every(({ id }) => isOff(world, id))) return [];
    const ofNodes = nodes.map(({ id }) => world.get(fences, id)?.row.proof?.at ?? 0);
    return { name, offAt: Math.max(...ofNodes, newestFirst.find((host) => host.name === name)?.offAt ?? 0) };
  });
  return hosts.slice(0, deadHostsMax).toSorted((a, b) => byText(a.name, b.name));
}

function listFencedHosts(world: World): readonly DeadHost[] {
  return world.by(fences, "state", "proven").flatMap(({ id, row }) => {
    const name = world.get(agents, id)?.row.report?.state.hostName;
    return name === undefined ? [] : { name, offAt: row.proof?.at ?? 0 };
  });
}

/** A node's new host closes the fence of the old one, whose proof still holds. It is of use until restic takes the locks for stale. */
function listReplacedHosts(world: World, startedAt: number): readonly DeadHost[] {
  return world.by(agents, "has", "replaced-host").flatMap(({ id, row: { replacedHost } }) => {
    const fence = world.get(fences, id)?.row;
    if (replacedHost === undefined || fence?.incarnation !== replacedHost.incarnation) return [];
    // A fence that has closed for another reason, such as the host's return, proves nothing any more.
    if (fence.state !== "proven" && fence.closed !== "replaced") return [];
    const { proof } = fence;
    if (proof === null || proof.by === "lease" || proof.at + lockLifeMs < startedAt) return [];
    return { name: replacedHost.name, offAt: proof.at };
  });
}

/** The end of a lease stops a node's singletons, and its restic may work on. */
export function isOff(world: World, node: string): boolean {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agent.contact === "reachable") return false;
  return isProven(world, node, agent.incarnation) && world.get(fences, node)?.row.proof?.by !== "lease";
}
