/**
 * Where a node's next machine goes: the wanted size in the node's own zone, or in the emptiest one that has not refused it; then the next
 * size. A node with cloud disks stays in their zone.
 */
import { cloudInstances, type CloudInstanceRow, type Tried } from "../../cluster/cloud-instance/state.ts";
import { machinePoolOf } from "../../cluster/agent/machine-pool.ts";
import type { World } from "../../kernel/world.ts";
import { zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { addedAgents } from "../node-scaling/state.ts";

export interface Places {
  /** In the order in which they are preferred. */
  readonly zones: readonly string[];
  readonly sizes: readonly string[];
  /** `zones` is only the region, and a machine can be ordered in any zone of it. */
  readonly takesAnyZone?: boolean;
  /** By name, for the agents of each pool in place of the above. */
  readonly pools?: ReadonlyMap<string, Places>;
}

export interface NodePlaces extends Places {
  /** The zone to try first. */
  readonly home?: string;
}

export const placesOfPool = (places: Places, pool: string | undefined): Places => places.pools?.get(pool ?? "") ?? places;

export function placesOf(world: World, places: Places, node: string): NodePlaces {
  // The leader's order for an agent may name the zones and sizes that its work needs.
  const { zones, sizes, takesAnyZone } = {
    ...placesOfPool(places, machinePoolOf(world, node)),
    ...world.get(addedAgents, node)?.row,
  };
  const bound = findZoneOfDisks(world, node);
  if (bound !== undefined) return { zones: [bound], sizes };
  const home = findHome(world, zones, node);
  if (home === undefined) return { zones, sizes };
  if (zones.includes(home)) return { zones, sizes, home };
  // Otherwise the operator has taken the zone off the list.
  return takesAnyZone === true ? { zones: [home, ...zones], sizes, home } : { zones, sizes };
}

/** A disk cannot be attached to a machine in another zone. */
function findZoneOfDisks(world: World, node: string): string | undefined {
  const disks = world.by(cloudDisks, "node", node).map(({ row }) => row);
  const assigned = disks.find((disk) => disk.node === node && disk.state === "kept");
  return assigned && zoneOfDisk(world, assigned);
}

/** The zone of the node's last machine. A member leaves it for one with fewer members, so that replacements can spread a quorum. */
function findHome(world: World, zones: readonly string[], node: string): string | undefined {
  const last = world.get(cloudInstances, node)?.row;
  if (last?.state !== "gone") return undefined;
  const countMembers = (zone: string): number => world.countBy(cloudInstances, "zone", zone);
  const isCrowded = zones.length > 1 && zones.some((zone) => countMembers(zone) < countMembers(last.zone));
  return last.agent === undefined && isCrowded ? undefined : last.zone;
}

/** The machines of this pool in each zone, or without a pool the members'. Each group is spread by itself. */
export function countInZones(world: World, places: Places, pool: string | undefined): Map<string, number> {
  const count = (zone: string): number => {
    if (pool === undefined) return world.countBy(cloudInstances, "zone", zone);
    // A cluster without pools need not read any row for this.
    if ((places.pools?.size ?? 0) === 0) return world.countBy(cloudInstances, "agentZone", zone);
    return world.by(cloudInstances, "agentZone", zone).filter(({ id }) => machinePoolOf(world, id) === pool).length;
  };
  return new Map(placesOfPool(places, pool).zones.map((zone) => [zone, count(zone)]));
}

/** Whether there is a place that has not refused this machine, besides the one that does now. */
export const hasOtherPlace = (
  places: Places,
  row: Pick<CloudInstanceRow, "tried"> | undefined,
  here: { readonly zone: string; readonly size: string },
): boolean => choosePlace(places, [...(row?.tried ?? []), here], new Map()) !== null;

/** Null when every place was tried. `inZone`: how many machines are in each; none is 0. */
export function choosePlace(
  { zones, sizes, home }: NodePlaces,
  tried: readonly Pick<Tried, "zone" | "size">[],
  inZone: ReadonlyMap<string, number>,
): { readonly zone: string; readonly size: string } | null {
  for (const size of sizes) {
    const open = zones.filter((zone) => !tried.some((one) => one.zone === zone && one.size === size));
    if (home !== undefined && open.includes(home)) return { zone: home, size };
    const [zone] = open.toSorted((a, b) => (inZone.get(a) ?? 0) - (inZone.get(b) ?? 0));
    if (zone !== undefined) return { zone, size };
  }
  return null;
}
