import { clientOf, type Api } from "../../base/context/api.ts";
import { clusterSupports } from "../../base/context/require-feature-level.ts";

/** If a running database has this secret as its password: its name, and the command that gives both a password from standard input. */
export async function findDatabaseOf(api: Api, secret: string) {
  if (!(await clusterSupports(api, "databases"))) return undefined;
  return (await clientOf(api).passwordChanges.ofSecret(secret)).databases[0];
}
