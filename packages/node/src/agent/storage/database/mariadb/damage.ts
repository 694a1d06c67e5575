/**
 * Tells a file of the binary log that a crash has cut short from one that has lost commits. The first rule that applies holds:
 *
 * 1. It has bytes that are no event: damaged. A power cut can leave those too, but nothing tells the two apart. The server's recovery stops
 *    at them without a word, and keeps in its tables what it had committed (`TC_LOG_BINLOG::recover` in MariaDB's sql/log.cc).
 * 2. It ends with a rotate or a stop event: whole.
 * 3. It lacks the mark of a file in use, which the server clears only after such an event (`MYSQL_BIN_LOG::close`): damaged.
 * 4. No file follows: whole.
 * 5. The next file begins a run of the server, and lists only GTIDs that this one has: whole. That list is what the recovery has read here.
 * 6. Damaged.
 */
import type { FileHandle } from "node:fs/promises";
import { withFile } from "../folder-files.ts";
import type { LogPosition } from "./log-files.ts";
import { isInUse } from "./own-log.ts";
import { beginsRun, firstEventAt, readGtidList, scanFile, type Scan, type Transaction } from "./transactions.ts";

/** `take` gets each whole transaction from `start` on, up to any damage, and must accept it. `next` is the name of the following file. */
export async function inspectFile(
  folder: string,
  start: LogPosition,
  next: string | undefined,
  take: (transaction: Transaction) => boolean,
): Promise<Pick<Scan, "last"> & { readonly isWhole: boolean }> {
  // Before the scan, because a server that runs may close the file after it.
  const wasInUse = await isInUse(folder, start.file);
  const inspection = await withFile(folder, start.file, async (file) => {
    const { last, ending } = await scanFile(file, start.offset, take);
    if (ending !== "open" || !wasInUse) return { last, isWhole: ending === "closed" };
    if (next === undefined) return { last, isWhole: true };
    return { last, isWhole: (await withFile(folder, next, (nextFile) => isRecoveredFrom(nextFile, file))) === true };
  });
  return inspection ?? { last: null, isWhole: false };
}

async function isRecoveredFrom(next: FileHandle, crashed: FileHandle): Promise<boolean> {
  const recovered = await readGtidList(next);
  if (recovered === null || !(await beginsRun(next))) return false;
  const unseen = new Set(recovered).difference(new Set(await readGtidList(crashed)));
  await scanFile(crashed, firstEventAt, ({ gtid }) => {
    unseen.delete(gtid);
    return true;
  });
  return unseen.size === 0;
}
