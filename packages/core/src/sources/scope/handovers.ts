/** Records that a service or job gets an id under which a workload is left. The earlier holder's events have its settings and its output. */
import { withRestored } from "../../cluster/restoration/expand.ts";
import { ServiceDeclared, ServiceRenamed, ServiceRestored } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import type { Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Proposal } from "../../kernel/guard.ts";
import type { World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { WorkloadDeclared, WorkloadHandedOver, WorkloadRenamed, WorkloadStaged } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";

export function guardHandovers({ registry, world, decision }: Proposal): Decision {
  const events = withRestored(registry, world, decision.events);
  const renamed = new Set(
    events.filter(({ type }) => type === ServiceRenamed.type || type === WorkloadRenamed.type).map(({ id }) => id),
  );
  const taken = new Set(events.filter(({ id }) => !renamed.has(id)).flatMap((event) => listTakenWorkloads(world, event)));
  return { ...decision, events: [...Array.from(taken, (id) => WorkloadHandedOver.of(id, {})), ...decision.events] };
}

function listTakenWorkloads(world: World, event: DomainEvent): readonly string[] {
  const { type, id } = event;
  if (type === ServiceDeclared.type || type === ServiceRestored.type) {
    // No row tells whose the releases of a removed service were, so a namesake counts as another application.
    const isSameHolder = world.get(services, id)?.row.application === event["application"];
    return isSameHolder ? [] : world.by(workloads, "service", id).map((release) => release.id);
  }
  const application = findJobSpec(event)?.application;
  const earlier = application === undefined ? undefined : world.get(workloads, id);
  return earlier === undefined || earlier.row.spec.application === application ? [] : [id];
}

function findJobSpec(event: DomainEvent): WorkloadSpec | null | undefined {
  if (event.type === WorkloadDeclared.type) return (event as typeof WorkloadDeclared.Type).spec;
  return event.type === WorkloadStaged.type ? (event as typeof WorkloadStaged.Type).staged?.spec : undefined;
}
