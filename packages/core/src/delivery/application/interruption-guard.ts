/**
 * Interrupts a stage in the very entry that orders the candidate's last ready instances down. The service's plan may come too late for that:
 * once the agent has reported the restart or the stop, no row tells the order from a failure of the release.
 */
import type { Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Proposal } from "../../kernel/guard.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementRestartOrdered, PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { workloadOf } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { DeploymentStageInterrupted } from "../deployment/events.ts";
import { activeOf } from "../deployment/state.ts";
import { computeSides } from "./sides.ts";
import { mayBeInterrupted } from "./stage-start.ts";
import { services } from "./state.ts";

export function guardStages({ world, decision }: Proposal): Decision {
  const ordered = new Set(decision.events.filter(isRestartOrMove).map(({ id }) => id));
  if (ordered.size === 0) return decision;
  const serviceIds = new Set([...ordered].flatMap((id) => world.get(workloads, workloadOf(id))?.row.spec.service ?? []));
  const interruptions = [...serviceIds].flatMap((id) => findInterruption(world, id, ordered) ?? []);
  return { ...decision, events: [...decision.events, ...interruptions] };
}

const isRestartOrMove = (event: DomainEvent): boolean =>
  event.type === PlacementRestartOrdered.type || (event.type === PlacementStopOrdered.type && event["reason"] === "moved");

function findInterruption(world: World, serviceId: string, ordered: ReadonlySet<string>): DomainEvent | undefined {
  const service = world.get(services, serviceId);
  const deployment = activeOf(world, serviceId);
  if (service === undefined || deployment === undefined || !mayBeInterrupted(service, deployment.row)) return undefined;
  const ready = computeSides(world, service).candidate?.ready ?? [];
  const losesAllInstances = ready.length > 0 && ready.every(({ id }) => ordered.has(id));
  return losesAllInstances ? DeploymentStageInterrupted.of(deployment.id, {}) : undefined;
}
