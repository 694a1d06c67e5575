/**
 * The world as somebody with a scope reads it (docs/internals/identity/access-scopes.md#reads). A table is one of three kinds:
 *
 * 1. Its rows belong to applications, and only those of the scope are shown.
 * 2. It describes the nodes, on which the state of an instance depends, and is shown whole. The routes that list it are closed.
 * 3. Any other table is empty. So a new noun is hidden until it is added here.
 */
import { certificates } from "../../delivery/certificate/state.ts";
import { cloudCertificates } from "../../delivery/cloud-certificate/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { AccessScope } from "../../identity/scope/patterns.ts";
import { scopeOfCaller } from "../../identity/scope/rights.ts";
import type { Identity } from "../../kernel/event.ts";
import { tableName, type Confinement, type Stored, type Table, type TableName, type World } from "../../kernel/world.ts";
import { alerts, type AlertRow } from "../../monitoring/alert/state.ts";
import { parentOf } from "../../storage/job/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifacts, findUsers } from "../artifact/state.ts";
import { serviceOfUsed } from "../spec/roles.ts";
import { workloads } from "../workload/state.ts";
import {
  grantsSecret,
  isInOwnFolder,
  ownsApplication,
  ownsArtifactName,
  ownsPart,
  ownsService,
  ownsVolume,
  ownsWorkload,
  stemOf,
} from "./ownership.ts";

type Owns = (world: World, scope: AccessScope, id: string) => boolean;

const ofWorkload: Owns = (world, scope, id) => ownsWorkload(world, scope, stemOf(id));
/** The backups and jobs of a virtual machine have the id of its instance. */
const ofData: Owns = (world, scope, id) =>
  world.get(volumes, id) === undefined && id.split(".").length === 2
    ? ofWorkload(world, scope, id)
    : ownsVolume(world, scope, id);

const ofSecret: Owns = (world, scope, path) =>
  isInOwnFolder(scope, path) ||
  grantsSecret(scope, path) ||
  [
    ...world.by(workloads, "secret", path),
    ...world.by(workloads, "backupSecret", path),
    ...world.by(routings, "secret", path),
  ].some(({ id }) => ownsPart(world, scope, id)) ||
  world.by(certificates, "secret", path).some(({ row }) => ownsService(world, scope, row.routing));

const ofArtifact: Owns = (world, scope, digest) =>
  world.get(artifacts, digest)?.row.tags.some(({ name }) => ownsArtifactName(scope, name)) === true ||
  findUsers(world, digest).some((user) => ownsPart(world, scope, stemOf(user)));

export const ownedTables: ReadonlyMap<string, Owns> = new Map<string, Owns>([
  // A finding about a job names it as a service.
  ["app-service", ownsPart],
  ["deployment", (world, scope, id) => ownsService(world, scope, stemOf(id))],
  ["routing", ownsService],
  ["certificate", (world, scope, id) => ownsService(world, scope, world.get(certificates, id)?.row.routing ?? "")],
  ["cloud-certificate", (world, scope, id) => ownsService(world, scope, world.get(cloudCertificates, id)?.row.routing ?? "")],
  ["service-address", (world, scope, id) => ownsPart(world, scope, serviceOfUsed(id))],
  ["host-grant", ownsApplication],
  [
    "ownership",
    (world, scope, id) => id.startsWith("application/") && ownsApplication(world, scope, id.slice(id.indexOf("/") + 1)),
  ],
  ...["workload", "placement", "auction", "access", "endpoint", "roster", "nic", "successor", "vm-snapshot"].map(
    (table) => [table, ofWorkload] as const,
  ),
  ["volume", ownsVolume],
  ["volume-backup", ofData],
  ["volume-job", (world, scope, id) => ofData(world, scope, parentOf(id))],
  ["secret", ofSecret],
  ["secret-version", ofSecret],
  ["artifact", ofArtifact],
  ["alert", (world, scope, id) => owns(world, scope, world.get(alerts, id)?.row.noun ?? "", id.slice(id.indexOf(":") + 1))],
]);

export const sharedTables: ReadonlySet<string> = new Set(
  (
    "acme agent balancer cluster disruption entrance fence generation instance network-address network-node node pinned-image pool " +
    "protection public-address site-profile"
  ).split(" "),
);

/** The world itself for a caller without a scope. */
export function worldFor(world: World, caller: Pick<Identity, "name"> & Partial<Identity>): World {
  const scope = scopeOfCaller(world.confinement?.whole ?? world, { role: "viewer", ...caller });
  return scope === undefined || world.confinement !== undefined ? world : confineWorld(world, scope);
}

export function confineWorld(whole: World, scope: AccessScope): World {
  const confinement: Confinement = { whole, owns: (noun, id) => owns(whole, scope, noun, id) };
  const only = <R>(table: Table<never> | TableName, rows: Iterable<Stored<R>>): readonly Stored<R>[] =>
    Array.from(rows).flatMap((stored) => confineRow(confinement, tableName(table), stored) ?? []);
  return {
    confinement,
    get: (table, id) => confineRow(confinement, tableName(table), whole.get(table, id)),
    all: (table) => only(table, whole.all(table)),
    count: (table) => only(table, whole.all(table)).length,
    by: (table, index, key) => only(table, whole.by(table, index, key)),
    countBy: (table, index, key) => only(table, whole.by(table, index, key)).length,
    // Sums tell how full a node is, and name nothing.
    sumBy: (table, index, key) => whole.sumBy(table, index, key),
    due: () => [],
    nextDue: () => null,
  };
}

export function confineRow<R>(
  confinement: Confinement | undefined,
  table: string,
  stored: Stored<R> | undefined,
): Stored<R> | undefined {
  if (confinement === undefined || stored === undefined || sharedTables.has(table)) return stored;
  if (!confinement.owns(table, stored.id)) return undefined;
  if (table !== alerts.name) return stored;
  // The kept cause was found for a reader of the whole cluster, and may lead into another application.
  const { cause: _cause, ...row } = stored.row as AlertRow;
  return { ...stored, row: row as R };
}

function owns(world: World, scope: AccessScope, table: string, id: string): boolean {
  return ownedTables.get(table)?.(world, scope, id) === true;
}
