import { viewKey } from "../../kernel/view-key.ts";
import { migrationNoun, type MigrationView } from "./protocol.ts";

/** The live migration of a virtual machine, under the migration's id. Its source and its target get it, each until it has released it. */
export const migrationsInView = viewKey<MigrationView>(migrationNoun);
