import { viewKey } from "../../kernel/view-key.ts";
import { migrationNoun, type MigrationView } from "./protocol.ts";

export const migrationsInView = viewKey<MigrationView>(migrationNoun);
