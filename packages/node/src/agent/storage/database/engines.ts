/** The engines, by the kind of database that each serves. */
import type { Database, EngineName } from "@aether/core/internal/storage/database/kinds";
import type { Engine } from "./engine.ts";
import { mariadb } from "./mariadb/engine.ts";
import { mysql } from "./mysql/engine.ts";
import { postgresql } from "./postgresql/engine.ts";

export const engines: Readonly<Partial<Record<EngineName, Engine>>> = { postgresql, mariadb, mysql };

export function engineOf({ engine }: Pick<Database, "engine">): Engine {
  const found = engines[engine];
  if (found === undefined)
    throw new Error(`this agent cannot work with the data of ${engine}; upgrade it: aether cluster upgrade`);
  return found;
}
