/**
 * Which deployments are kept. Completed ones stay, hidden, after their service is removed, so that a restored service can still be rolled
 * back.
 */
import { DeploymentForgotten } from "../deployment/events.ts";
import { deployments, deploymentsOf, type Deployment } from "../deployment/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services, type Service } from "./state.ts";

const deploymentsKept = 20;
/** The most expired deployments that one removal forgets. Each removal leaves at most 20 behind. */
const expiredMax = 200;

const forget = (all: readonly Deployment[]): readonly DomainEvent[] => all.map(({ id }) => DeploymentForgotten.of(id, {}));

/** Whether the deployment is of the service's tenant. A restore may have given the service's name back to another tenant. */
export const isOwn = ({ row }: Pick<Service, "row">, { row: { release } }: Deployment): boolean =>
  (release.spec.tenant ?? null) === row.tenant;

export const forgottenSurplus = (world: World, service: Service): readonly DomainEvent[] =>
  forget(deploymentsOf(world, service.id).filter((each, at) => at >= deploymentsKept || !isOwn(service, each)));

/** For a new service: what a removed one of its name has left. */
export const forgottenLeftovers = (world: World, name: string): readonly DomainEvent[] => forget(deploymentsOf(world, name));

/** Each removal also ends the histories of earlier ones whose workloads have expired. */
export function forgottenAtRemoval(world: World, name: string): readonly DomainEvent[] {
  const own = deploymentsOf(world, name);
  const isGone = (service: string): boolean =>
    world.get(services, service) === undefined && world.countBy(workloads, "service", service) === 0;
  const expired = world.by(deployments, "state", "completed").filter(({ id }) => isGone(serviceOf(id)));
  return forget([...own.filter(({ row }) => row.state !== "completed"), ...expired.slice(0, expiredMax)]);
}
