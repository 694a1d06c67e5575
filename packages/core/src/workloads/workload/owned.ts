/** Workloads that are releases of an application's service. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { isRemoved } from "./transitions.ts";
import { RemoveWorkload, RestartWorkload, StartWorkload, StopWorkload } from "./commands.ts";
import { workloads } from "./state.ts";
import { services, type ServiceRow } from "../../delivery/application/state.ts";
import type { Workload } from "../placement/instances.ts";
import { mountsApplicationVolume } from "../spec/storage.ts";
import { fullNameOf } from "../names/names.ts";
import { hasSharedNetwork } from "../spec/shared-network.ts";
import { nameOfWorkload } from "../names/resolve.ts";

type Owner = Stored<ServiceRow>;

const serviceNamed = (world: World, name: string): Owner | undefined => world.get(services, name);

/** A release that has outlived its service is an ordinary workload. */
export const findOwningService = (world: World, { row: { spec } }: Workload): Owner | undefined =>
  spec.service === undefined ? undefined : serviceNamed(world, spec.service);

/** A job that has left its blueprint, or outlived its application, is an ordinary workload. */
function findOwningApplication(world: World, { row: { spec, wanted } }: Workload): Owner | undefined {
  if (spec.application === undefined || isRemoved(wanted)) return undefined;
  const [owner] = world.by(services, "application", spec.application);
  return owner?.row.tenant === (spec.tenant ?? null) ? owner : undefined;
}

/** The name of the application that the workload is a release or a job of. */
export function findApplication(world: World, workload: Workload): string | undefined {
  const owner = (findOwningService(world, workload) ?? findOwningApplication(world, workload))?.row;
  // Another tenant may have taken the service's name since.
  return owner?.tenant === (workload.row.spec.tenant ?? null) ? owner.application : undefined;
}

/** Refuses a command on a workload that an application manages, whose controller would undo it at once. A release may still be restarted. */
export function ownerRefusal(world: World, workload: Workload, command: string): Rejection | null {
  if (command === RemoveWorkload.type && findOwningApplication(world, workload) !== undefined)
    return reject(
      "conflict",
      `job ${workload.id} belongs to the application ${workload.row.spec.application}`,
      `take it out of the blueprint, then: aether deploy FILE; to pause it: aether workload stop ${nameOfWorkload(world, workload.id)}`,
    );
  const owner = findOwningService(world, workload);
  const isHarmless = command === RestartWorkload.type || (command === RemoveWorkload.type && workload.row.wanted === "removed");
  if (owner === undefined || isHarmless) return null;
  const name = fullNameOf(world, owner.id);
  const hints: Readonly<Record<string, string>> = {
    [StopWorkload.type]: `to stop its service: aether app stop ${name}`,
    [StartWorkload.type]: `to start its service: aether app start ${name}`,
  };
  const serviceName = nameOfWorkload(world, owner.id);
  const hint =
    hints[command] ??
    `use: aether app scale ${serviceName} --instances N, aether app rollback ${serviceName}, or aether app remove ${serviceName}`;
  return reject("conflict", `workload ${workload.id} belongs to the application ${owner.row.application}`, hint);
}

/** Refuses a spec that a person declares, if it claims to be part of an application or takes the name of such a part. */
export function claimRefusal(world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  if (spec.service !== undefined)
    return reject("invalid", "only a deployment makes a workload of a service", "leave service out of the spec");
  if ((spec.application ?? spec.before ?? spec.shortName) !== undefined)
    return reject(
      "invalid",
      "only a deployment makes a job of an application",
      "leave application, before and shortName out of the spec",
    );
  if (mountsApplicationVolume(spec.template))
    return reject("invalid", "only a service or job of an application mounts its volumes", "declare it in the blueprint");
  if (hasSharedNetwork(spec.template))
    return reject("invalid", "only the services of an application share a network", "declare both in one blueprint");
  const workload = world.get(workloads, id);
  const owner =
    (workload && (findOwningService(world, workload) ?? findOwningApplication(world, workload))) ?? serviceNamed(world, id);
  if (owner === undefined) return null;
  if (!sees(actor, owner.row.tenant)) return reject("conflict", `the name ${id} is taken`, "choose another with --name");
  return reject(
    "conflict",
    `${id} belongs to the application ${owner.row.application}`,
    "change its blueprint, then: aether deploy FILE",
  );
}

/** The names of those that the caller may see. */
export const servicesOfApplication = (world: World, caller: Pick<Identity, "name">, application: string): readonly string[] =>
  world
    .by(services, "application", application)
    .flatMap(({ id, row }) => (sees(caller, row.tenant) ? [id] : []))
    .toSorted();

/** For somebody who gives the name of a service or an application where a workload's is wanted. */
export function serviceHint(world: World, caller: Identity, name: string): Rejection | undefined {
  const owner = serviceNamed(world, name);
  if (owner === undefined || !sees(caller, owner.row.tenant)) {
    const names = servicesOfApplication(world, caller, name).join(", ");
    return names === "" ? undefined : reject("not_found", `${name} is an application`, `name one of its services: ${names}`);
  }
  const releases = world.by(workloads, "service", name).flatMap(({ id, row }) => (isRemoved(row.wanted) ? [] : [id]));
  return reject(
    "not_found",
    `${name} is a service, and runs as ${releases.join(" and ") || "no workload"}`,
    "give a workload's name; see: aether app list",
  );
}
