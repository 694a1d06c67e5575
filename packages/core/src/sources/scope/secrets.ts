/** The secrets that somebody with a scope may set, and name for the first time. */
import { theCluster } from "../../cluster/cluster/state.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { confineWorld } from "../../workloads/scope/confined-world.ts";
import { isInOwnFolder } from "../../workloads/scope/ownership.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { usersOf } from "../../workloads/secret/grants.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { readCopy } from "../../delivery/copies/parts.ts";
import { catalogs } from "../../storage/backup/state.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { predatesKeyRecords } from "../../old-data/unrecorded-backup-keys.ts";
import { backupKeys } from "../backup-key/state.ts";

/** The keys of a backup are left out: no instance gets them, so whoever deploys does not know them. */
const plainUser = /^(?:workload|the routes of|the certificate of) /;

/** It lies in the folder of one of the applications, and only their instances and routes use it. */
export function isOwnSecret({ secretGrants }: Registry, world: World, scope: AccessScope, path: string): boolean {
  if (secretGrants === undefined || !isInOwnFolder(scope, path) || opensBackups(world, path)) return false;
  const own = usersOf(secretGrants, confineWorld(world, scope), path).filter((user) => plainUser.test(user));
  const users = usersOf(secretGrants, world, path);
  return users.length === 0 ? !predatesKeyRecords(world, path) : users.every((user) => own.includes(user));
}

/** The record follows a moment after the first use. */
function opensBackups(world: World, path: string): boolean {
  if (world.get(backupKeys, path) !== undefined) return true;
  if (world.countBy(workloads, "backupSecret", path) + world.countBy(catalogs, "password", path) > 0) return true;
  const { parts } = readCopy(world, path.slice(0, path.indexOf("/")));
  return parts.some(({ spec }) => repositorySecretsOf(spec.backup, spec.tenant).includes(path));
}

/**
 * A secret that the cluster lacks is looked up in the cloud's store. Google's and Azure's write `-` for `/`, so there `shop/admin/db` is
 * also `shop-admin/db`.
 */
export const mayMeanAnother = (world: World, path: string): boolean =>
  ["gcp", "azure"].includes(theCluster(world)?.row.provider ?? "") &&
  (sealedAt(world, path) ?? storeFor(world, path)) === undefined;
