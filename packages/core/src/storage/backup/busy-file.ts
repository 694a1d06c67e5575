/** Warns of a large file that keeps changing in a plain folder. The node finds it with each backup, before any pause. */
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import { isBelow } from "../job/backup-path.ts";
import { busyFileRemedy } from "../job/limits.ts";
import { jobsOf } from "../job/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { excludedFoldersOf, resolveBackupPolicy } from "./target.ts";

/** None if the volume's last backup has met no such file, or the policy has been changed to avoid it. */
export function explainBusyFile(world: World, volume: string): readonly string[] {
  const last = jobsOf(world, volume)
    .filter(({ row }) => row.outcome.busyFile !== undefined || row.outcome.backup !== undefined)
    .findLast(({ row }) => row.task.kind === "backup");
  const file = last?.row.outcome.busyFile;
  if (file === undefined || resolveBackupPolicy(world, volume).method === "live") return [];
  if (excludedFoldersOf(world, volume).some((folder) => isBelow(file.path, folder))) return [];
  const fact = `${file.path} (${bytesText(file.bytes)}) in ${nameOfVolume(world, volume)} keeps changing`;
  return [`${fact}, so its backups pause the instance for seconds, or fail; ${busyFileRemedy}`];
}
