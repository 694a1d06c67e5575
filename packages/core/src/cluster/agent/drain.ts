/**
 * What the drain of an agent waits for. First the evacuation: the scheduler moves the node's placements away, until none is left or the
 * deadline has passed; it also waits for synchronous copies (storage/drbd/drain.ts), and for volumes that move (migration/volume/drain.ts).
 * Then the agent is ordered to stop what still runs, and the drain ends with its report that nothing does.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import * as events from "./events.ts";
import { agents, type AgentRow } from "./state.ts";
import { standbys } from "../../storage/standby/state.ts";

const hasPlacements = (world: World, id: string): boolean => world.countBy(placements, "node", id) > 0;

/** Whether its drain begins with an evacuation. */
export const needsEvacuation = (world: World, id: string): boolean =>
  hasPlacements(world, id) || world.countBy(volumes, "is", `drbd/on/${id}`) > 0 || world.countBy(standbys, "view", id) > 0;

export const isEvacuated = (world: World, id: string): boolean =>
  world.get(agents, id)?.row.evacuating === true && !hasPlacements(world, id);

/** Completes a drain or a shutdown, once the agent reports that it obeys that very order and runs nothing. */
export function completionEvents(id: string, row: AgentRow, { running, obeys }: events.Report): readonly DomainEvent[] {
  if (running > 0 || obeys !== row.since.index) return [];
  if (row.duty === "draining") return [events.AgentDrained.of(id, {})];
  return row.duty === "shutting-down" ? [events.AgentLeft.of(id, { confirmed: true })] : [];
}
