/** A silence names a service or a workload by its id, and can outlast that. It must not hide the alerts of the next owner of this id. */
import { services } from "../../delivery/application/state.ts";
import { subjectOf } from "../../kernel/alert-id.ts";
import type { World } from "../../kernel/world.ts";
import { listApplicationNames, listOwnerNames } from "../../workloads/names/application-names.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { silences } from "./state.ts";

/** The field for `SilenceSet`. */
export function noteApplication(world: World, pattern: string): { readonly application?: string } {
  const [application] = findOwnerNames(world, pattern) ?? [];
  return application === undefined ? {} : { application };
}

export function hasChangedOwner(world: World, pattern: string): boolean {
  const application = world.get(silences, pattern)?.row.application;
  if (application === undefined) return false;
  const names = findOwnerNames(world, pattern);
  return names !== undefined && !names.includes(application);
}

/** The subject may be a service, a workload, or an instance or volume of those. Undefined while nothing has its id. */
function findOwnerNames(world: World, pattern: string): readonly string[] | undefined {
  const [id = ""] = subjectOf(pattern).split(".");
  const service = world.get(services, id)?.row;
  if (service !== undefined) return listApplicationNames(world, service.application);
  const spec = world.get(workloads, id)?.row.spec;
  return spec === undefined ? undefined : listOwnerNames(world, spec);
}
