/**
 * A restore of the cluster leaves some things as they are: the cluster file, what no backup holds, and what its plan lists as kept. Their
 * secrets stay too, because a present thing with an earlier secret, or without one, is a state that never existed.
 */
import { clusters, theCluster } from "../../cluster/cluster/state.ts";
import { services } from "../../delivery/application/state.ts";
import { certificates } from "../../delivery/certificate/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { isRecord } from "../../kernel/json.ts";
import type { RestoreReach } from "../../kernel/noun.ts";
import { tableName, type Stored, type Table, type TableName, type World } from "../../kernel/world.ts";
import { referencesIn } from "../spec/secrets.ts";
import { workloads } from "../workload/state.ts";
import { usersOf } from "./grants.ts";
import { sealedAt } from "./state.ts";
import { restoreOnlyCommand } from "../../kernel/restore-command.ts";

type Stays = (noun: string, id: string) => boolean;

export function explainKeptUser(
  grants: readonly SecretGrant[],
  world: World,
  path: string,
  wanted: unknown,
  { isChosen, isKept }: RestoreReach,
): string | null {
  if (sealedAt(world, path) === undefined) return null;
  const isRemoved = !isRecord(wanted) || wanted["sealed"] === null;
  // Whoever names a secret with `--only` wants its earlier value for the users that are left out. Nobody wants them to have none.
  const stays: Stays = (noun, id) => (isChosen(noun, id) ? isKept(noun, id) : isRemoved);
  const cluster = theCluster(world);
  const isFileKept = cluster !== undefined && (isRemoved || isChosen(clusters.name, cluster.id));
  const inFile = isFileKept ? referencesIn([JSON.stringify(cluster.row.configuration ?? null)], null) : [];
  const [user] = inFile.some((reference) => reference.path === path)
    ? ["the cluster file"]
    : usersOf(grants, filterWorld(world, stays), path);
  if (user === undefined) return null;
  const command = isRemoved ? `aether secret remove ${path} --force` : restoreOnlyCommand(`secret/${path}`);
  return `it is used by ${user}, which the restore does not change; to ${isRemoved ? "remove" : "restore"} it all the same: ${command}`;
}

/** Only the things that stay. */
function filterWorld(world: World, stays: Stays): World {
  const isShown = (table: Table<never> | TableName, id: string): boolean => {
    const service = findService(world, tableName(table), id);
    return service === undefined ? stays(tableName(table), id) : stays(services.name, service);
  };
  const only = <R>(table: Table<never> | TableName, rows: Iterable<Stored<R>>) =>
    [...rows].filter(({ id }) => isShown(table, id));
  return {
    get: (table, id) => (isShown(table, id) ? world.get(table, id) : undefined),
    all: (table) => only(table, world.all(table)),
    count: (table) => only(table, world.all(table)).length,
    by: (table, index, key) => only(table, world.by(table, index, key)),
    countBy: (table, index, key) => only(table, world.by(table, index, key)).length,
    sumBy: (table, index, key) => world.sumBy(table, index, key),
    due: () => [],
    nextDue: () => null,
  };
}

/** No restore changes these rows itself, but their service brings them in line afterwards. */
function findService(world: World, noun: string, id: string): string | undefined {
  if (noun === workloads.name) return world.get(workloads, id)?.row.spec.service;
  if (noun === certificates.name) return world.get(certificates, id)?.row.routing;
  return noun === routings.name ? id : undefined;
}
