/** A silence names a service by its id, and can outlast the service. It must not hide the alerts of the next application that gets this id. */
import { supports } from "../../cluster/cluster/state.ts";
import { services, type ServiceRow } from "../../delivery/application/state.ts";
import type { World } from "../../kernel/world.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { subjectOf } from "./names.ts";
import { silences } from "./state.ts";

/** The field for `SilenceSet`. */
export function noteApplication(world: World, pattern: string): { readonly application?: string } {
  const service = findService(world, pattern);
  return service !== undefined && supports(world, "reusedNames") ? { application: service.application } : {};
}

export function hasChangedOwner(world: World, pattern: string): boolean {
  const application = world.get(silences, pattern)?.row.application;
  if (application === undefined) return false;
  const service = findService(world, pattern);
  if (service === undefined || service.application === application) return false;
  const wasRenamed = (service.formerNames ?? []).some((name) => name.startsWith(`${application}/`));
  return !wasRenamed;
}

/** The subject may be a service, its release or job, or an instance or volume of those. For a job, any service of its application will do. */
function findService(world: World, pattern: string): ServiceRow | undefined {
  const [id = ""] = subjectOf(pattern).split(".");
  const spec = world.get(workloads, id)?.row.spec;
  if (spec?.application !== undefined) return world.by(services, "application", spec.application)[0]?.row;
  return world.get(services, spec?.service ?? id)?.row;
}
