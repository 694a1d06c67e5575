import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { clusterSupports } from "../../base/context/require-feature-level.ts";
import type { Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";

export const databasesRoute = listRoute("databases", "list", "databases", ({ id }) => id);

/** Undefined if the volume has none. */
export async function readDatabase(api: Api, volume: string): Promise<DatabaseShown | undefined> {
  if (!(await clusterSupports(api, "databases"))) return undefined;
  const { items } = await allItems(api, databasesRoute, { prefix: volume, limit: 1 });
  return items.find(({ id }) => id === volume);
}
