/**
 * The instance counts in a blueprint belong to the release that comes with them: the stable side keeps its own, and a rollback returns to
 * those.
 */
import { deploymentsOf, isForward } from "../deployment/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { floorOf, totalMax, type Content, type Settings } from "../release/release.ts";
import { ServiceDeclared, ServiceScaled, type Sizing } from "./events.ts";
import type { Service, ServiceRow } from "./state.ts";
import { countWanted } from "./per-node.ts";

type Size = Omit<typeof ServiceScaled.Type, "type" | "v" | "id" | "cause">;

/** The size and settings of the stable release. */
export function stableSizing({ before, total, floor, settings }: ServiceRow): Sizing {
  return before === undefined
    ? { total, floor, settings }
    : { ...before, settings: { ...before.settings, rollout: settings.rollout } };
}

/** The size after deploying these settings. `candidate`: whether the blueprint brings a new candidate, finds its own under way, or has none. */
export function sizeAfter(row: ServiceRow | undefined, settings: Settings, candidate: "new" | "under-way" | "none"): Size {
  if (row === undefined) return { total: settings.instances, floor: floorOf(settings) };
  const before = stableSizing(row);
  const size = sizeFrom(candidate === "under-way" ? row : before, settings);
  const isSame = isSameJson(before, { ...size, settings: { ...settings, rollout: before.settings.rollout } });
  return candidate === "none" || row.stable === null || isSame ? size : { ...size, before };
}

/** A total from `aether scale` stays until the blueprint's own numbers change. */
function sizeFrom({ total, floor: kept, settings: old }: Sizing, settings: Settings): Size {
  const floor = floorOf(settings);
  // What the load has added is taken away only by scaling.
  if (old.instances !== settings.instances || old.scaling?.min !== settings.scaling?.min)
    return { total: Math.max(settings.instances, (settings.scaling && total) ?? 0), floor };
  return old.minAvailable === settings.minAvailable ? { total, floor: kept } : { total: Math.max(total, floor), floor };
}

export const hasSize = (row: ServiceRow, { total, floor, before }: Size): boolean =>
  total === row.total && floor === row.floor && isSameJson(before ?? null, row.before ?? null);

/** The events that return a service to the stable release's size after a rollback. None while a deployment may still complete. */
export function sizeReturned(world: World, { id, row }: Service): readonly DomainEvent[] {
  if (row.before === undefined || deploymentsOf(world, id, "open").some((each) => isForward(each.row.state))) return [];
  const { total, floor, settings } = stableSizing(row);
  return [declareSettings(id, row, settings), ServiceScaled.of(id, { total, floor, cause: "the release was taken back" })];
}

/** A rollback keeps the number of instances. With `per_node` that number is not stored, so a rollback from or to it has to convert. */
export function resizeForRollback(
  world: World,
  { id, row }: Pick<Service, "id" | "row">,
  earlier: Content,
): readonly DomainEvent[] {
  if (row.stable === null || row.stable.spec.type === earlier.spec.type) return [];
  const nodeCount = countWanted(world, id, row.stable.spec, 1);
  const instances = Math.min(Math.max(nodeCount, 1), totalMax);
  const settings = { instances, minAvailable: null, rollout: row.settings.rollout };
  const size = { total: instances, floor: floorOf(settings), before: stableSizing(row) };
  return [declareSettings(id, row, settings), ServiceScaled.of(id, { ...size, cause: "the rollback changes per_node" })];
}

const declareSettings = (id: string, { application, tenant, stage, shortName }: ServiceRow, settings: Settings): DomainEvent =>
  ServiceDeclared.of(id, { application, tenant, stage, settings, ...(shortName !== undefined && { shortName }) });
