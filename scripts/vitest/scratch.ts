/**
 * Where a test file keeps its temporary folders. On one disk the bulk writes of one test (bundles, copies of Node, machines) stall the syncs
 * of all others, whose leaders then refuse writes and step down. So folders lie in memory, unless the test is about the disk.
 */
import { readFileSync, statfsSync } from "node:fs";

const memory = "/dev/shm";
/** The lab's machines ask for 4 GiB, beside what other tests hold. */
const roomBytes = 8 * 2 ** 30;

/** Durability, failing disks, and kills that aim between two syncs. None of them may write in bulk. */
const onDisk = [
  /(-killed|-crash|durability|durable-file|-disk|failpoints)(\.process)?\.test\.ts$/,
  /\/(kill|recover|recovery|large-restore)\.process\.test\.ts$/,
  /\/packages\/(store\/src\/log|cli\/src\/bootstrap|sim\/src\/chaos)\//,
  // In memory a pass compares every file, and so hides what a pass by file times leaves to the checksums.
  /\/migration\/volumes\.process\.test\.ts$/,
  // In memory a folder is copied whole in the pause, and not in passes.
  /\/(delivery\/backup\/backup|storage\/backup\/set-snapshot|database\/(base-backup|restore))\.process\.test\.ts$/,
];

export const needsDisk = (testFile: string): boolean => onDisk.some((pattern) => pattern.test(testFile));

/** A folder in memory that has room and may hold programs, or null. */
export function memoryFolder(): string | null {
  if (process.platform !== "linux") return null;
  const mounts = readFileSync("/proc/mounts", "utf8").split("\n");
  const mount = mounts.findLast((line) => line.includes(` ${memory} `)) ?? "";
  if (!mount.includes(" tmpfs rw") || mount.includes("noexec")) return null;
  const { bavail, bsize } = statfsSync(memory);
  return Math.min(bavail * bsize, process.availableMemory()) >= roomBytes ? memory : null;
}
