/**
 * What the drain of an agent waits for. First the evacuation: the scheduler moves the node's placements away, until none is left or the
 * deadline has passed; it also waits for synchronous copies (storage/drbd/drain.ts), and for volumes that move (migration/volume/drain.ts).
 * An entrance also waits until it has left its cloud's load balancer.
 * Then the agent is ordered to stop what still runs, and the drain ends with its report that nothing does.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import * as events from "./events.ts";
import { agents, type AgentRow } from "./state.ts";
import { standbys } from "../../storage/standby/state.ts";
import { balancers, entrances } from "../../delivery/ingress/state.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";

const hasPlacements = (world: World, id: string): boolean => world.countBy(placements, "node", id) > 0;

/** A load balancer still sends some connections to a target after the vendor has confirmed its removal. */
const deregistrationMs = 5_000;
/** A vendor whose API fails must not hold up a drain. */
const deregistrationMsMax = 30_000;

export const isBehindBalancer = (world: World, id: string): boolean =>
  world.get(entrances, id) !== undefined && world.count(balancers) > 0;

/** The time until which a draining node's proxy must run on, unless a load balancer's row changes before. */
export function findDeregistrationEnd(world: World, id: string): number {
  const agent = world.get(agents, id)?.row;
  if (agent === undefined || agent.contact === "lost" || !isBehindBalancer(world, id)) return -Infinity;
  const machine = world.get(cloudInstances, id)?.row.id ?? "";
  const ends = Array.from(world.all(balancers), ({ row, at }) =>
    row.isDone && !row.targets.includes(machine) ? at + deregistrationMs : Infinity,
  );
  return Math.min(Math.max(...ends), agent.since.at + deregistrationMsMax);
}

/** Whether its drain begins with an evacuation. */
export const needsEvacuation = (world: World, id: string): boolean =>
  hasPlacements(world, id) ||
  isBehindBalancer(world, id) ||
  world.countBy(cloudDisks, "node", id) > 0 ||
  world.countBy(volumes, "is", `drbd/on/${id}`) > 0 ||
  world.countBy(standbys, "view", id) > 0;

export const isEvacuated = (world: World, id: string): boolean =>
  world.get(agents, id)?.row.evacuating === true && !hasPlacements(world, id);

/** Completes a drain or a shutdown, once the agent reports that it obeys that very order and runs nothing. */
export function completionEvents(id: string, row: AgentRow, { running, obeys }: events.Report): readonly DomainEvent[] {
  if (running > 0 || obeys !== row.since.index) return [];
  if (row.duty === "draining") return [events.AgentDrained.of(id, {})];
  return row.duty === "shutting-down" ? [events.AgentLeft.of(id, { confirmed: true })] : [];
}
