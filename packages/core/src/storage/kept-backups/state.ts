/**
 * The backups of a deleted volume that had been renamed. A later volume of its name finds backups by their labels, and those from before a
 * rename have another name there. The record of the rename goes with the volume, so this row names the backups by their ids.
 */
import type { Table } from "../../kernel/world.ts";
import { backupsListedMax } from "../job/limits.ts";

export const keptBackupsMax = backupsListedMax;

export interface KeptBackupsRow {
  readonly backups: readonly string[];
  /** Those below the cluster's address that have them. */
  readonly repositories?: readonly string[];
}

export const keptBackups: Table<KeptBackupsRow> = { name: "kept-backups" };

/** `fullName` is the volume's last. Another tenant may get the same name. */
export const keptBackupsId = (fullName: string, tenant: string | null): string =>
  tenant === null ? fullName : `${fullName}@${tenant}`;
