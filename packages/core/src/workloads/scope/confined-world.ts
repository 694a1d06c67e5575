/**
 * The world as somebody with a scope reads it (docs/internals/identity.md). A table is one of three kinds:
 *
 * 1. Its rows belong to applications, and only those of the scope are shown.
 * 2. It describes the nodes, on which the state of an instance depends, and is shown whole. The routes that list it are closed.
 * 3. Any other table is empty. So a new noun is hidden until it is added here.
 */
import { certificates, acmeServers } from "../../delivery/certificate/state.ts";
import { cloudCertificates } from "../../delivery/cloud-certificate/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";
import { scopeOfCaller } from "../../identity/scope/rights.ts";
import type { Identity } from "../../kernel/event.ts";
import { tableName, type Confinement, type Stored, type Table, type TableName, type World } from "../../kernel/world.ts";
import { alerts, type AlertRow } from "../../monitoring/alert/state.ts";
import { proposals } from "../../sources/proposal/state.ts";
import { parentOf, volumeJobs } from "../../storage/job/state.ts";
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
import { agents } from "../../cluster/agent/state.ts";
import { clusters } from "../../cluster/cluster/state.ts";
import { disruptions } from "../../cluster/disruption/state.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import { generations } from "../../cluster/generation/state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { networkAddresses } from "../../network/address/state.ts";
import { networkNodes } from "../../network/node/state.ts";
import { members } from "../../cluster/member/state.ts";
import { pinnedImages } from "../pinned-image/state.ts";
import { pools } from "../pool/state.ts";
import { protections } from "../../maintenance/protection/state.ts";
import { publicAddresses } from "../../cluster/public-address/state.ts";
import { siteProfiles } from "../../sites/profile/state.ts";
import { placements, isActive } from "../placement/state.ts";
import { auctions } from "../auction/state.ts";
import { accesses } from "../exec/state.ts";
import { endpoints, addresses } from "../../delivery/discovery/state.ts";
import { rosters } from "../roster/state.ts";
import { nics } from "../network/state.ts";
import { successors } from "../successor/state.ts";
import { vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { services } from "../../delivery/application/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { hostGrants } from "../host-grant/state.ts";
import { ownerships } from "../../sources/ownership/state.ts";
import { catalogs } from "../../storage/backup/state.ts";
import { databases } from "../../storage/database/state.ts";
import { passwordChanges } from "../../storage/password-change/state.ts";
import { secrets } from "../secret/state.ts";
import { secretVersions } from "../secret-version/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { standbys } from "../../storage/standby/state.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { machineSizes } from "../../cluster/machine-size/state.ts";

/** Its table is declared in a file that this domain may not import. */
const balancers = { name: "balancer" };

type Owns = (world: World, scope: AccessScope, id: string) => boolean;

/** A workload that was handed over has the settings of its earlier holder, until the new one has declared it. */
const ofWorkload: Owns = (world, scope, id) => {
  const row = world.get(workloads, stemOf(id))?.row;
  const isEarlierHolders = row?.handedOver !== undefined && isRemoved(row.wanted) && row.since <= row.handedOver.at;
  return !isEarlierHolders && ownsWorkload(world, scope, stemOf(id));
};

/** An earlier holder's placement has the last lines of its output. One that still runs has come along, as with a restore. */
const ofPlacement: Owns = (world, scope, id) => {
  const placement = world.get(placements, id)?.row;
  const handedOverAt = world.get(workloads, stemOf(id))?.row.handedOver?.index ?? 0;
  return (
    ofWorkload(world, scope, id) && (placement === undefined || isActive(placement) || placement.placed.index > handedOverAt)
  );
};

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

const ofProposal: Owns = (world, scope, id) =>
  world
    .get(proposals, id)
    ?.row.changes.every(({ kind, name }) => kind === "application" && ownsApplication(world, scope, name)) === true;

const ofArtifact: Owns = (world, scope, digest) =>
  world.get(artifacts, digest)?.row.tags.some(({ name }) => ownsArtifactName(scope, name)) === true ||
  findUsers(world, digest).some((user) => ownsPart(world, scope, stemOf(user)));

const ownedTables: ReadonlyMap<string, Owns> = new Map<string, Owns>([
  // A finding about a job names it as a service.
  [services.name, ownsPart],
  [deployments.name, (world, scope, id) => ownsService(world, scope, stemOf(id))],
  [routings.name, ownsService],
  [certificates.name, (world, scope, id) => ownsService(world, scope, world.get(certificates, id)?.row.routing ?? "")],
  [cloudCertificates.name, (world, scope, id) => ownsService(world, scope, world.get(cloudCertificates, id)?.row.routing ?? "")],
  [addresses.name, (world, scope, id) => ownsPart(world, scope, serviceOfUsed(id))],
  [hostGrants.name, ownsApplication],
  [
    ownerships.name,
    (world, scope, id) => id.startsWith("application/") && ownsApplication(world, scope, id.slice(id.indexOf("/") + 1)),
  ],
  ...[workloads, auctions, accesses, endpoints, rosters, nics, successors, vmSnapshots].map(
    ({ name }) => [name, ofWorkload] as const,
  ),
  [placements.name, ofPlacement],
  [volumes.name, ownsVolume],
  [standbys.name, ownsVolume],
  [catalogs.name, ofData],
  [databases.name, ownsVolume],
  [passwordChanges.name, ownsPart],
  [volumeJobs.name, (world, scope, id) => ofData(world, scope, parentOf(id))],
  [secrets.name, ofSecret],
  [secretVersions.name, ofSecret],
  [artifacts.name, ofArtifact],
  [proposals.name, ofProposal],
  [alerts.name, (world, scope, id) => owns(world, scope, world.get(alerts, id)?.row.noun ?? "", id.slice(id.indexOf(":") + 1))],
]);

const sharedTables: ReadonlySet<string> = new Set(
  [
    acmeServers,
    balancers,
    agents,
    clusters,
    disruptions,
    entrances,
    fences,
    generations,
    cloudDisks,
    machineSizes,
    cloudInstances,
    networkAddresses,
    networkNodes,
    members,
    pinnedImages,
    pools,
    protections,
    publicAddresses,
    siteProfiles,
  ].map(({ name }) => name),
);

/** The world itself for a caller without a scope. */
export function worldFor(world: World, caller: Pick<Identity, "name"> & Partial<Identity>): World {
  const scope = scopeOfCaller(world, { role: "viewer", ...caller });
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
