/** A secret that a backup has named. The id is its path, which may also lie in an outside store. */
import type { Table } from "../../kernel/world.ts";

export const backupKeys: Table<Readonly<Record<string, never>>> = { name: "backup-key" };
