/** The way back in: root on a machine admits further addresses than `[network] admin_from` has. Its member and its agent both read the file. */
import { textIn } from "./read-or-empty.ts";

export const adminFromFile = "/etc/aether/admin-from";

export const readFurtherAdminSources = (): readonly string[] => textIn(adminFromFile).match(/\S+/g) ?? [];
