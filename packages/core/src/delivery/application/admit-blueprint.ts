/** What `DeployApplication` asks of a blueprint as a whole, before it looks at any service. */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import { underPolicies } from "../../workloads/workload/policies.ts";
import { servicesMax } from "../deployment/events.ts";
import type { DeclaredService, ServiceRelease } from "../release/release.ts";
import { bindBlueprint, type BoundBlueprint, type BoundService } from "./bind-blueprint.ts";
import type { DeployApplication } from "./commands.ts";
import { services } from "./state.ts";
import { bindVolumes } from "./volume-binding.ts";
import { findNetworkSharingFault } from "../release/shared-networks.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { fullNameOf } from "../../workloads/names/names.ts";

type Deploy = typeof DeployApplication.Type;

export const clusterServicesMax = 1_000;
const tenantServicesMax = 100;
/** A blueprint's events must fit one entry. */
const blueprintBytesMax = 512 * 1024;

/** The blueprint as it will be stored: in ids, and each service's spec with the application's tenant and the constraints of the service policies. */
export function admitBlueprint(world: World, context: DecideContext, given: Deploy): BoundBlueprint | Rejection {
  const revoked = actorRefusal(world, context);
  if (revoked !== null) return revoked;
  const written = withTenant(given, given.tenant ?? tenantOf(context.actor));
  const refusal = applicationRefusal(world, context, written);
  if (refusal !== null) return refusal;
  const command = bindBlueprint(world, context.actor, written, context.authorScope);
  if ("rejected" in command) return command;
  const unfit = limitRefusal(world, command) ?? networkSharingRefusal(command) ?? omittedSideRefusal(world, command);
  if (unfit !== null) return unfit;

  const constrained: BoundService[] = [];
  for (const service of command.services) {
    const spec = underPolicies(world, service.content.spec);
    if ("rejected" in spec) return spec;
    constrained.push({ ...service, content: { ...service.content, spec } });
  }
  return bindVolumes(world, { ...command, services: constrained });
}

function withTenant(command: Deploy, tenant: string | undefined): Deploy {
  if (tenant === undefined) return command;
  const ofTenant = ({ content, ...rest }: DeclaredService): DeclaredService => ({
    ...rest,
    content: { ...content, spec: { ...content.spec, tenant } },
  });
  return { ...command, tenant, services: command.services.map(ofTenant) };
}

function applicationRefusal(world: World, { actor }: DecideContext, command: Deploy): Rejection | null {
  const { id, tenant, stage, services: declared, jobs = [] } = command;
  // An operator of the cluster sees every tenant. A tenant's person sees only its own, and is not told whose a taken name is.
  if (!sees(actor, tenant))
    return reject("forbidden", `you may deploy only for tenant ${tenantOf(actor)}`, "leave the tenant out of the blueprint");
  const names = new Set(declared.map(({ name }) => name));
  if (names.size < declared.length) return reject("invalid", "two services have the same name", "give each its own");
  // A job's spec may stand in two events.
  if (jsonBytes(declared) + 2 * jsonBytes(jobs) > blueprintBytesMax)
    return reject("too_large", `a blueprint has at most ${blueprintBytesMax / 1024} KiB`, "move large files into an artifact");

  // An application has no row of its own, so its first service stands for it.
  const existing = world.by(services, "application", id);
  const row = existing[0]?.row;
  if (row !== undefined && row.tenant !== (tenant ?? null)) {
    const message = sees(actor, row.tenant) ? `the tenant of ${id} cannot change` : `the name ${id} is taken`;
    return reject("conflict", message, "choose another name");
  }
  // A blueprint may name another stage. `planCopy` asks about that.
  if (row !== undefined && row.stage !== null && stage === undefined)
    return reject("conflict", `${id} runs with the stage ${row.stage}`, `add --stage ${row.stage}`);
  return null;
}

/** It compares ids, so that no name can lead into the network of another application. */
function networkSharingRefusal({ services: declared, jobs = [] }: BoundBlueprint): Rejection | null {
  const parts = [
    ...declared.map(({ name, content, settings }) => ({
      name,
      spec: content.spec,
      instances: settings.scaling?.max ?? settings.instances,
    })),
    ...jobs.map(({ name, spec }) => ({ name, spec, instances: spec.replicas })),
  ];
  const [fault] = parts.flatMap((part) => findNetworkSharingFault(part, parts) ?? []);
  return fault === undefined ? null : reject("invalid", fault.message, fault.hint);
}

/** A service that the blueprint lacks runs on. A side container cannot, if its owner stops sharing its network or leaves the pool. */
function omittedSideRefusal(world: World, { id: application, services: declared, prunes }: BoundBlueprint): Rejection | null {
  if (prunes === true) return null;
  const specs = new Map(declared.map(({ name, content }) => [name, content.spec]));
  const losesNetwork = ({ spec }: ServiceRelease): boolean => {
    const owner = specs.get(spec.template.container?.networkOf ?? "");
    if (owner === undefined) return false;
    return owner.template.container?.sharesNetwork !== true || owner.constraints.pool !== spec.constraints.pool;
  };
  for (const { id, row } of world.by(services, "application", application)) {
    if (specs.has(id) || row.removing) continue;
    const releases = [row.stable, ...deploymentsOf(world, id, "open").map((deployment) => deployment.row.release)];
    if (!releases.some((release) => release !== null && losesNetwork(release))) continue;
    const name = fullNameOf(world, id);
    return reject(
      "conflict",
      `${name} is not in the file, and would lose the network that it runs in`,
      `put it back, or first: aether app remove ${name}`,
    );
  }
  return null;
}

/** The limits are checked only if the blueprint adds a service. */
function limitRefusal(world: World, { id, tenant, services: declared }: BoundBlueprint): Rejection | null {
  const addedCount = declared.filter(({ name }) => world.get(services, name) === undefined).length;
  if (addedCount === 0) return null;
  const count = world.countBy(services, "application", id) + addedCount;
  if (count > servicesMax) return tooManyServices("an application", servicesMax);
  if (tenant !== undefined && world.countBy(services, "tenant", tenant) + addedCount > tenantServicesMax)
    return tooManyServices("a tenant", tenantServicesMax);
  if (world.count(services) + addedCount > clusterServicesMax) return tooManyServices("a cluster", clusterServicesMax);
  return null;
}

const tooManyServices = (holder: string, limit: number): Rejection =>
  reject("too_large", `${holder} has at most ${limit} services`, "remove one first: aether app remove NAME");
