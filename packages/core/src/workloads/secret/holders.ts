/**
 * Decides which volumes hold a secret, as a database holds its first password (docs/internals/workloads.md).
 *
 * The *holders* of a secret are workloads that write to a volume. The first rule that fits chooses them:
 *
 * 1. What the cluster needs itself has none. An earlier value would lock it out of its backups or of a registry. Nor have the
 *    values that an upgrade has sealed: they belong to a release, and never change.
 * 2. A database's first password is held by that database, whatever else names it.
 * 3. A login at a database is held by the databases that its clients use. A database outside the cluster is none of these.
 * 4. What another party has issued, such as a key to an API, has none. That party may have revoked the earlier value.
 * 5. Any other secret is held by the writers that name it, without the mere clients among them.
 * 6. If no writer names it, it may be a key to data that another service stores. All writers of its application hold it.
 *
 * Rules 3 and 4 pass over a generated secret, because no other party has issued that, and nobody knows its value.
 */
import { services } from "../../delivery/application/state.ts";
import type { World, Stored } from "../../kernel/world.ts";
import { catalogs } from "../../storage/backup/state.ts";
import { hasData, volumes } from "../../storage/volume/state.ts";
import { volumesOfWorkload, applicationOfSpec, mountingWorkloads, workloadsOfVolume } from "../placement/volume-users.ts";
import { storeFor } from "../secret-store/state.ts";
import { repositorySecretsOf } from "../spec/backup.ts";
import { listUsedServices } from "../spec/bindings.ts";
import { defaultPolicyOf } from "../spec/default-backup.ts";
import { secretPathsOf } from "../spec/secrets.ts";
import { isReader, entryFor } from "../spec/storage.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { owningTenant } from "./names.ts";
import { hasFirstPassword, isDatabaseLogin, isIssuedElsewhere, listPlaces, takesAsFirstPassword } from "./places.ts";
import { isSealedSecret } from "../spec/sealed-values.ts";
import { sealedAt, secrets, type SecretRow } from "./state.ts";

type Workload = Stored<WorkloadRow>;

export function listHolders(world: World, path: string): readonly Workload[] {
  if (isUsedByCluster(world, path) || isSealedSecret(path)) return [];
  const naming = world.by(workloads, "secret", path).filter(({ row }) => listPlaces(row.spec, path).length > 0);
  const writers = withoutClients(naming.filter((workload) => isWriter(world, workload)));
  const databases = writers.filter(
    (writer) => takesAsFirstPassword(writer.row.spec, path) && listUsedDatabases(world, writer).length === 0,
  );
  if (databases.length > 0) return databases;

  const users = naming.filter(({ row }) => !isRemoved(row.wanted));
  if (users.length > 0 && !isGenerated(world, path)) {
    if (users.every(({ row }) => isDatabaseLogin(row.spec, path)))
      return users.flatMap((user) => [...listUsedDatabases(world, user), ...writers.filter((writer) => uses(user, writer))]);
    if (users.every(({ row }) => isIssuedElsewhere(row.spec, path))) return [];
  }
  if (writers.length > 0) return writers;
  return listPartsOfOwner(world, path, users).filter((workload) => isWriter(world, workload));
}

/**
 * The paths of the secrets that the volume holds, also of those that are missing. A backup has room for only so many, so those come first
 * whose values the data needs for certain. Settings come last.
 */
export function listHeldSecrets(world: World, volume: string): readonly string[] {
  const mounting = workloadsOfVolume(world, volume).flatMap((id) => world.get(workloads, id) ?? []);
  const applications = new Set(mounting.flatMap(({ row }) => applicationOfSpec(world, row.spec) ?? []));
  const parts = [...mounting, ...[...applications].flatMap((application) => listParts(world, application))];
  const named = new Set(parts.flatMap(({ row: { spec } }) => secretPathsOf(spec.template, spec.tenant)));
  const isOfCluster = (path: string): boolean => sealedAt(world, path) !== undefined || storeFor(world, path) === undefined;
  const isHeld = (path: string): boolean =>
    listHolders(world, path).some(({ id, row }) => entryFor(id, row.spec.template.volumes, volume) !== undefined);
  const isCertain = (path: string): boolean =>
    isGenerated(world, path) || mounting.some(({ row }) => takesAsFirstPassword(row.spec, path));
  const rankOf = (path: string): number => Number(isSetting(path, world.get(secrets, path)?.row));
  const held = [...named].filter((path) => isOfCluster(path) && isHeld(path));
  const { certain = [], others = [] } = Object.groupBy(held, (path) => (isCertain(path) ? "certain" : "others"));
  return [...certain, ...others.toSorted((a, b) => rankOf(a) - rankOf(b))];
}

/** The words in the names of keys and logins. A setting may have one too, and then goes back with the data. */
const keyWords =
  /PASS|PWD?$|SECRET|KEY|TOKEN|SALT|PEPPER|CRYPT|PEM$|CERT|CREDENTIAL|DSN|CONNECTION|(?:DB|DATABASE|SQL|MONGO|POSTGRES)\w*UR[IL]/i;

/**
 * Most values of a project are mere settings. Earlier data leaves them as they are, because an earlier setting may open what has been closed
 * since. The name is only a guess, so a setting is still backed up with the data, and a restore says that it differs.
 */
export const isSetting = (path: string, row: SecretRow | undefined): boolean =>
  row?.project !== undefined && !keyWords.test(path.split(/[/.]/).at(-1) ?? "");

const isUsedByCluster = (world: World, path: string): boolean =>
  /^(?:tenants\/[^/]+\/)?(?:entrances|registries)\//.test(path) ||
  repositorySecretsOf(defaultPolicyOf(world), null).includes(path) ||
  world.countBy(workloads, "backupSecret", path) > 0 ||
  world.countBy(catalogs, "password", path) > 0;

/** The releases and jobs of the application whose secret this is. A secret that several applications share is nobody's. */
function listPartsOfOwner(world: World, path: string, users: readonly Workload[]): readonly Workload[] {
  const releases = world.by(services, "generates", path).flatMap(({ id }) => world.by(workloads, "service", id));
  if (releases.length > 0) return releases;
  const [application, ...others] = new Set(users.flatMap(({ row }) => applicationOfSpec(world, row.spec) ?? []));
  if (application === undefined) return listFormerWriters(world, path);
  return others.length > 0 ? [] : listParts(world, application).filter(({ row }) => row.spec.type !== "job");
}

const listParts = (world: World, application: string): readonly Workload[] => [
  ...world.by(services, "application", application).flatMap(({ id }) => world.by(workloads, "service", id)),
  ...world.by(workloads, "application", application),
];

function listUsedDatabases(world: World, client: Workload): readonly Workload[] {
  const others = listUsedServices(client.row.spec.template).filter((id) => id !== serviceIdOf(client));
  const used = others.flatMap((id) => world.by(workloads, "service", id));
  return used.filter((server) => hasFirstPassword(server.row.spec) && isWriter(world, server) && !uses(server, client));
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
  // Workloads without an application count as one application. A generated secret is its application's, whichever of them names it.
  const ofNone = isGenerated(world, path) ? [] : [""];
  const applicationOf = ({ row }: Workload) => applicationOfSpec(world, row.spec) ?? ofNone;
  const related = new Set([...holders, ...clients].flatMap(applicationOf));
  return users.flatMap(applicationOf).some((application) => !related.has(application));
}

const isGenerated = (world: World, path: string): boolean => world.countBy(services, "generates", path) > 0;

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
function withoutClients(writers: readonly Workload[]): readonly Workload[] {
  const servers = writers.filter(({ row }) => row.spec.type !== "job");
  if (servers.length === 0) return writers;
  const byService = Map.groupBy(servers, serviceIdOf);
  return servers.filter((writer) => {
    const used = listUsedServices(writer.row.spec.template).flatMap((id) => byService.get(id) ?? []);
    return used.every((server) => uses(server, writer));
  });
}

const serviceIdOf = ({ id, row }: Workload): string => row.spec.service ?? id;

const uses = (client: Workload, server: Workload): boolean =>
  listUsedServices(client.row.spec.template).includes(serviceIdOf(server));

function listVolumesWithData(world: World, { id: name, row: { spec } }: Workload): readonly string[] {
  const all = [...volumesOfWorkload(world, name), ...world.by(volumes, "user", name)];
  const withData = all.filter(({ row }) => hasData(world, row)).map(({ id }) => id);
  return withData.filter((id) => entryFor(name, spec.template.volumes, id) !== undefined);
}
