import { viewKey } from "../../kernel/view-key.ts";
import { volumeMigrationNoun, type VolumeMigrationView } from "./protocol.ts";

/**
 * The move of volumes to another node, under the migration's id. Its source and its target get it, each until it has released it.
 */
export const volumeMigrationsInView = viewKey<VolumeMigrationView>(volumeMigrationNoun);
