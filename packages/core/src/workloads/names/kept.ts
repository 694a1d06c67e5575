/** The names of services and jobs that have been removed, and whose data is still there. */
import type { World } from "../../kernel/world.ts";
import { volumes, writerOf } from "../../storage/volume/state.ts";
import { workloads } from "../workload/state.ts";
import type { ScopedName } from "./names.ts";

export type KeptName = Omit<ScopedName, "kind">;

/** A removed job's row says whose it was. Of a removed service only its volumes do. */
export function keptNameOf(world: World, id: string): KeptName | undefined {
  const spec = world.get(workloads, id)?.row.spec;
  if (spec?.application !== undefined)
    return { id, application: spec.application, name: spec.shortName ?? id, tenant: spec.tenant ?? null };
  const row = world.by(volumes, "workload", id).find((volume) => volume.row.keptFor !== undefined)?.row;
  return row?.keptFor === undefined ? undefined : { id, application: row.keptFor, name: row.keptAs ?? id, tenant: row.tenant };
}

export function findKeptByName(world: World, name: string): readonly KeptName[] {
  const ofJobs = world.by(workloads, "shortName", name).map(({ id }) => id);
  const ids = new Set([name, ...ofJobs, ...world.by(volumes, "keptAs", name).map(writerOf)]);
  return [...ids].flatMap((id) => keptNameOf(world, id) ?? []).filter((kept) => kept.name === name);
}

export interface KeptSource extends ScopedName {
  /** What the id of its volume begins with. That differs from `id` for a volume which it had adopted. */
  readonly stem: string;
}

/** Those of one application. Another tenant may have had the application's name before, so the caller compares tenants. */
export function keptNamesIn(world: World, application: string): readonly KeptSource[] {
  const ofServices = world.by(volumes, "keptFor", application).flatMap((volume): KeptSource | [] => {
    // An application's volume is no service's.
    if (volume.row.shortName !== undefined) return [];
    const id = writerOf(volume);
    const { keptAs = id, tenant, wanted } = volume.row;
    const [stem = id] = volume.id.split(".", 1);
    return wanted === "kept" ? { kind: "service", id, stem, application, name: keptAs, tenant } : [];
  });
  const ofJobs = world.by(workloads, "application", application).flatMap(({ id, row }): KeptSource | [] => {
    const { shortName = id, tenant = null } = row.spec;
    return row.wanted === "removed" ? { kind: "job", id, stem: id, application, name: shortName, tenant } : [];
  });
  return [...ofServices, ...ofJobs];
}
