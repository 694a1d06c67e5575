import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { poolRules } from "./decide.ts";
import { Pool, poolEvents, PoolRemoved, PoolSet } from "./events.ts";
import { evolvePool, pools } from "./state.ts";
import { poolRoutes } from "./routes.ts";

export const pool = defineNoun({
  ...pools,
  events: poolEvents,
  commands: poolRules,
  evolve: evolvePool,
  routes: [poolRoutes],
  backup: declaredBackup(
    "pools",
    Pool,
    (id, row) => PoolSet.of(id, { pool: row }),
    (id) => [PoolRemoved.of(id, {})],
  ),
});
