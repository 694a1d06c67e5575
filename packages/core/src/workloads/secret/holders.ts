/**
 * Decides which volumes hold a secret, as a database holds its first password (docs/internals/workloads/secrets.md#secrets-and-data).
 *
 * The *holders* of a secret are the workloads that name it and write to a volume, without the mere clients among them. If no such workload
 * names a generated secret, it may be a key to data that another service stores. Its holders are then all writers of its application.
 */
import { services } from "../../delivery/application/state.ts";
import type { World, Stored } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { volumesOfWorkload, applicationOfSpec, mountingWorkloads } from "../placement/volume-users.ts";
import { listUsedServices } from "../spec/bindings.ts";
import { inTenant, secretPathsOf } from "../spec/secrets.ts";
import { isReader, entryFor } from "../spec/storage.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { owningTenant } from "./names.ts";

type Workload = Stored<WorkloadRow>;

export function listHolders(world: World, path: string): readonly Workload[] {
  const naming = world
    .by(workloads, "secret", path)
    .filter((workload) => namesSecret(workload, path) && isWriter(world, workload));
  if (naming.length > 0) return naming.filter((workload) => !naming.some((other) => isClientOf(workload, other)));
  const releases = world.by(services, "generates", path).flatMap(({ id }) => world.by(workloads, "service", id));
  return (releases.length > 0 ? releases : listFormerWriters(world, path)).filter((workload) => isWriter(world, workload));
}

/** Only its volumes still have the name of a removed application. Its own secrets have that name as one part of their path. */
function listFormerWriters(world: World, path: string): readonly Workload[] {
  const kept = path.split("/").flatMap((name) => world.by(volumes, "keptFor", name));
  const own = kept.filter(({ row }) => row.tenant === (owningTenant(path) ?? null));
  return own.flatMap(({ id }) => mountingWorkloads(world, id)).filter((workload) => isOfRemovedService(world, workload));
}

/** The ids of the holders' volumes that have data. */
export function listHoldingVolumes(world: World, path: string): readonly string[] {
  return [...new Set(listHolders(world, path).flatMap((holder) => listVolumesWithData(world, holder)))];
}

/** Whether an application names the secret, and neither has nor uses a holder. It then needs the value for something that no restore changes. */
export function hasUnrelatedUser(world: World, path: string): boolean {
  const holders = listHolders(world, path);
  const users = world.by(workloads, "secret", path).filter((user) => !isRemoved(user.row.wanted) && namesSecret(user, path));
  const clients = users.filter((user) => holders.some((holder) => uses(user, holder)));
  const applicationOf = ({ row }: Workload) => applicationOfSpec(world, row.spec) ?? [];
  const related = new Set([...holders, ...clients].flatMap(applicationOf));
  return users.flatMap(applicationOf).some((application) => !related.has(application));
}

export const isGenerated = (world: World, path: string): boolean => world.countBy(services, "generates", path) > 0;

/** The list of generated secrets has gone with a removed application, so each secret of its volumes may be one that nobody knows. */
export function mayBeGenerated(world: World, path: string): boolean {
  return isGenerated(world, path) || listHolders(world, path).some((holder) => isOfRemovedService(world, holder));
}

/** The full paths. */
export function listGeneratedSecrets(world: World, application: string): readonly string[] {
  const rows = world.by(services, "application", application).map(({ row }) => row);
  return [
    ...new Set(rows.flatMap(({ generatedSecrets = [], tenant }) => generatedSecrets.map((path) => inTenant(path, tenant)))),
  ];
}

const namesSecret = ({ row: { spec } }: Workload, path: string): boolean =>
  secretPathsOf(spec.template, spec.tenant).includes(path);

const isOfRemovedService = (world: World, { row: { spec } }: Workload): boolean =>
  spec.service !== undefined && applicationOfSpec(world, spec) === undefined;

/** A removed workload counts while its data is kept, unless it is only an earlier release of a service that goes on. */
function isWriter(world: World, workload: Workload): boolean {
  const { spec, wanted } = workload.row;
  if (!isRemoved(wanted)) return spec.template.volumes.some((entry) => !isReader(entry));
  const hasSuccessor = world.by(workloads, "service", spec.service ?? "").some(({ row }) => !isRemoved(row.wanted));
  return !hasSuccessor && listVolumesWithData(world, workload).length > 0;
}

/** A web service names the database's password too, but its uploads do not hold that password. Neither do the dumps of a job. */
function isClientOf(client: Workload, server: Workload): boolean {
  if (server.row.spec.type === "job") return false;
  return client.row.spec.type === "job" || (uses(client, server) && !uses(server, client));
}

const uses = (client: Workload, { id, row }: Workload): boolean =>
  listUsedServices(client.row.spec.template).includes(row.spec.service ?? id);

function listVolumesWithData(world: World, { id: name, row: { spec } }: Workload): readonly string[] {
  const all = [...volumesOfWorkload(world, name), ...world.by(volumes, "user", name)];
  const withData = all.filter(({ row }) => row.used && row.wanted === "kept").map(({ id }) => id);
  return withData.filter((id) => entryFor(name, spec.template.volumes, id) !== undefined);
}
