/** How a node is fenced: what an operator has declared, or the defaults. */
import { agents } from "../agent/state.ts";
import { theCluster } from "../cluster/state.ts";
import { instances } from "../instance/state.ts";
import type { Table, World } from "../kernel/world.ts";
import { members } from "../node/state.ts";
import type { Fencing, FencingEvent } from "./events.ts";
import type { Level } from "./levels.ts";

export const fencings: Table<Fencing> = { name: "fencing" };

export const evolveFencing = (_row: Fencing | undefined, event: FencingEvent): Fencing | undefined =>
  event.type === "FencingSet" ? event.fencing : undefined;

export const isNode = (world: World, node: string): boolean =>
  world.get(agents, node) !== undefined || world.get(members, node) !== undefined;

export const keyOf = (world: World, node: string): string | null => world.get(agents, node)?.row.key ?? null;

/** Null also when they were declared for another box of this name. */
export function declaredLevels(world: World, node: string): readonly Level[] | null {
  const row = world.get(fencings, node)?.row;
  return row?.key === keyOf(world, node) ? row.levels : null;
}

export const levelsOf = (world: World, node: string): readonly Level[] =>
  declaredLevels(world, node) ?? defaultLevels(world, node);

function defaultLevels(world: World, node: string): readonly Level[] {
  const levels: Level[] = isProvided(world, node) ? [{ type: "provider" }] : [];
  if (world.get(agents, node)?.row.report?.state.watchdog?.virtual === false) levels.push({ type: "lease", by: "watchdog" });
  return levels;
}

/** Whether the cluster's provider can switch it off. */
export function isProvided(world: World, node: string): boolean {
  if (world.get(members, node) === undefined && world.get(agents, node)?.row.managed !== true) return false;
  const provider = theCluster(world)?.row.provider;
  return provider === "local" || (provider !== "hosts" && world.get(instances, node) !== undefined);
}
