/** The policy's `restore_window`. Agents load this file, so it imports only types. */
import type { BackupPolicy } from "../../workloads/spec/backup.ts";

const defaultWindowMs = 7 * 86_400_000;

/** How far back a database can return to any second. Null: its log is not copied, and its volume is backed up as any other. */
export const restoreWindowMsOf = ({ restoreWindowMs = defaultWindowMs }: Pick<BackupPolicy, "restoreWindowMs">): number | null =>
  restoreWindowMs === 0 ? null : restoreWindowMs;
