import { viewKey } from "../../kernel/view-key.ts";
import type { DatabaseRow } from "./state.ts";

export const databasesInView = viewKey<DatabaseOrder>("database");

/** A database as its node's view has it, under "database/ID". */
export type DatabaseOrder = Pick<DatabaseRow, "database" | "terms">;
