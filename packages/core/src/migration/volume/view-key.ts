import { viewKey } from "../../kernel/view-key.ts";
import { volumeMigrationNoun, type VolumeMigrationView } from "./protocol.ts";

export const volumeMigrationsInView = viewKey<VolumeMigrationView>(volumeMigrationNoun);
