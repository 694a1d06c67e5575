/** The workloads of a removed service or job stay for a week, and whoever gets their id meanwhile goes on with their rows. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementForgotten } from "../../workloads/placement/events.ts";
import { placements } from "../../workloads/placement/state.ts";
import { RosterRemoved } from "../../workloads/roster/events.ts";
import { rosters } from "../../workloads/roster/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { volumesUnder } from "./choose-ids.ts";
import { services } from "./state.ts";

/** For a service or job that the application declares: forgets the instances, their last lines and the peers of the id's earlier holder. */
export function forgetEarlierHolder(world: World, application: string, id: string): readonly DomainEvent[] {
  // Whoever gets an id that still has volumes gets those too, and needs to know who has used them.
  if (world.get(services, id) !== undefined || volumesUnder(world, id).some(({ row }) => row.wanted === "kept")) return [];
  const names = new Set([id, ...world.by(workloads, "service", id).map((each) => each.id)]);
  return [...names].flatMap((name) => {
    const row = world.get(workloads, name)?.row;
    if (row?.wanted !== "removed" || row.spec.application === application) return [];
    // The placement of an instance that stays is the only record of the node that has its folders.
    const ended = world.by(placements, "workload", name).filter((each) => each.row.ended !== null && each.row.stay !== true);
    const roster = world.get(rosters, name) === undefined ? [] : [RosterRemoved.of(name, {})];
    return [...ended.map((each) => PlacementForgotten.of(each.id, {})), ...roster];
  });
}
