/** A backup that reads a folder while its instance writes cannot promise one moment. Nobody watches a scheduled one, so the file says it. */
import type { WorkloadFile } from "./schema.ts";
import { inferKind } from "./to-spec.ts";

/** These have no snapshots of their own. */
const folderDrivers: ReadonlySet<string> = new Set(["folder", "shared", "nfs"]);

export function liveBackupWarnings(file: WorkloadFile): readonly string[] {
  const { backup, volumes = [] } = file;
  // A machine's disk is never read live.
  if (backup?.schedule === undefined || backup.method === "snapshot" || inferKind(file) === "vm") return [];
  const names = volumes
    .filter(({ driver = "folder", access, from }) => folderDrivers.has(driver) && !(access === "read-only" && from !== undefined))
    .flatMap(({ name }) => (name === undefined || backup.volumes?.includes(name) === false ? [] : name));
  if (names.length === 0) return [];
  const risk =
    backup.before === undefined ? "a database in them may be unusable" : "only what `before` writes is sure to be usable";
  return [
    `the scheduled backups of ${names.join(", ")} read the live files, so they hold no single moment, and ${risk}; ` +
      'for one moment write method = "snapshot" in [backup]',
  ];
}
