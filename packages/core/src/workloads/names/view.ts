/** What agents learn of names, so that a resolver can answer by the application that asks (docs/internals/delivery.md). */
import type { ServiceRow } from "../../delivery/application/state.ts";
import type { World } from "../../kernel/world.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { scopedNameOf } from "./names.ts";
import type { NameInView } from "./view-key.ts";

/** A row does not know its id, so an absent `shortName` stays absent. */
export function renderServiceName(row: ServiceRow): NameInView {
  const { application, shortName, formerNames, tenant, stable, removing, copyOf } = row;
  const bindings = stable?.spec.template.bindings ?? [];
  const bound = bindings.filter(({ key, written }) => key === "uses" && !written.includes("/"));
  return {
    application,
    tenant,
    ...(shortName !== undefined && { shortName }),
    ...(formerNames && { formerNames }),
    ...(bound.length > 0 && { bound: Object.fromEntries(bound.map(({ written, id }) => [written, id])) }),
    ...(copyOf !== undefined && { copyOf }),
    ...(removing && copyOf !== undefined && { leavingCopyOf: copyOf }),
  };
}

/** A job has no name in DNS. It is listed for the sake of its application. */
export function renderJobName({ spec, wanted }: WorkloadRow): NameInView | undefined {
  if (spec.application === undefined || isRemoved(wanted)) return undefined;
  return { application: spec.application, tenant: spec.tenant ?? null };
}

/** The id of the service or job that the workload runs for. No rename changes it, so a node may keep it as long as the instance runs. */
export function scopeOfWorkload(world: World, workload: string): string | undefined {
  const spec = world.get(workloads, workload)?.row.spec;
  const owner = scopedNameOf(world, spec?.service ?? workload);
  return owner?.tenant === (spec?.tenant ?? null) ? owner.id : undefined;
}
