/** What agents learn of names, so that a resolver can answer by the application that asks (docs/internals/delivery/names.md). */
import { services, type ServiceRow } from "../../delivery/application/state.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { scopedNameOf } from "./names.ts";
import type { NameInView } from "./view-key.ts";
import { withoutApplication } from "./words.ts";

/** A row does not know its id, so an absent `shortName` stays absent. */
export function renderServiceName(row: ServiceRow, level: number): NameInView | undefined {
  if (!levelSupports(level, "scopedNames")) return undefined;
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
export function renderJobName({ spec, wanted }: WorkloadRow, level: number): NameInView | undefined {
  if (!levelSupports(level, "scopedNames") || spec.application === undefined || isRemoved(wanted)) return undefined;
  return { application: spec.application, tenant: spec.tenant ?? null };
}

/** The id of the service or job that the workload runs for. No rename changes it, so a node may keep it as long as the instance runs. */
export function scopeOfWorkload(world: World, workload: string): string | undefined {
  const spec = world.get(workloads, workload)?.row.spec;
  const owner = scopedNameOf(world, spec?.service ?? workload);
  return owner?.tenant === (spec?.tenant ?? null) ? owner.id : undefined;
}

/** Whether a name of the spec's application is the id of another service, which an older agent's resolver would answer with. */
export function hasShadowingName(world: World, { service, application, tenant }: WorkloadSpec): boolean {
  const own = application ?? (service === undefined ? undefined : world.get(services, service)?.row.application);
  if (own === undefined) return false;
  const names = world
    .by(services, "application", own)
    .flatMap(({ id, row: { shortName = id, formerNames = [] } }) =>
      [shortName, ...formerNames.map(withoutApplication)].filter((name) => name !== id),
    );
  return names.some((name) => {
    const other = world.get(services, name)?.row ?? world.get(workloads, name)?.row.spec;
    return other !== undefined && (tenant === undefined || other.tenant === tenant);
  });
}
