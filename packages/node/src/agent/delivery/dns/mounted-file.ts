import { closeSync, constants, fchmodSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { textIn } from "@aether/system/internal/read-or-empty";

/** Overwrites a file and keeps its inode. Workloads have it bind-mounted, and would not see a new file that was renamed over it. */
export function writeInPlace(path: string, text: string): void {
  if (textIn(path) === text) return;
  const file = openSync(path, constants.O_WRONLY | constants.O_CREAT);
  try {
    fchmodSync(file, 0o644);
    ftruncateSync(file, writeSync(file, text));
  } finally {
    closeSync(file);
  }
}
