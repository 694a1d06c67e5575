import { viewKey } from "../../kernel/view-key.ts";
import type { BaseBackup } from "./history.ts";
import type { DatabaseRow } from "./state.ts";

/** A database and the terms of its log's backup, under its volume's id. The node that has the database gets it. */
export const databasesInView = viewKey<DatabaseOrder>("database");

/** A database as its node's view has it, under "database/ID". */
export type DatabaseOrder = Pick<DatabaseRow, "database" | "terms" | "flushUntil"> & {
  /** Those in the repository of the log. */
  readonly bases: readonly BaseBackup[];
  /** As it was last reported, perhaps by another node. A node that cannot open the repository knows no better. */
  readonly progress: { readonly spans: DatabaseRow["spans"]; readonly needsBase: boolean };
};
