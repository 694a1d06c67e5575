/** The names of services and jobs that have been removed, and whose data is still there. */
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { workloads } from "../workload/state.ts";
import type { ScopedName } from "./names.ts";

export type KeptName = Omit<ScopedName, "kind">;

/** A removed job's row says whose it was. Of a removed service only its volumes do. */
export function keptNameOf(world: World, id: string): KeptName | undefined {
  const spec = world.get(workloads, id)?.row.spec;
  if (spec?.application !== undefined)
    return { id, application: spec.application, name: spec.shortName ?? id, tenant: spec.tenant ?? null };
  const row = world.by(volumes, "workload", id).find((volume) => volume.row.keptFor !== undefined)?.row;
  return row?.keptFor === undefined ? undefined : { id, application: row.keptFor, name: id, tenant: row.tenant };
}

export function findKeptByName(world: World, name: string): readonly KeptName[] {
  const ids = new Set([name, ...world.by(workloads, "shortName", name).map(({ id }) => id)]);
  return [...ids].flatMap((id) => keptNameOf(world, id) ?? []).filter((kept) => kept.name === name);
}
