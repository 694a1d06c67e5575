/**
 * Tells by the times of the log's files that a database has written nothing. A round then starts no program, which in a container would cost
 * far more than the database's own idle work.
 */
import { opendir } from "node:fs/promises";
import { OpenFolder } from "../../../workloads/runtime/container/filling/open-folder.ts";

/** A folder with more files never counts as idle. */
const filesMax = 2_000;
/** File times are coarse, so a write just after a reading may leave the same time. */
const settledMs = 2_000;

export class Idleness {
  /** The sum of the files' times, and when it was first read. */
  #seen = { times: Number.NaN, at: 0 };
  #copiedTimes = Number.NaN;

  /** Runs `copy` unless nothing was written since it last succeeded. `folder` is a path on the node. */
  async copyIfWritten(folder: string, copy: () => Promise<void>): Promise<void> {
    const times = await sumFileTimes(folder).catch(() => Number.NaN);
    if (times === this.#copiedTimes) return;
    const now = performance.now();
    if (times !== this.#seen.times) this.#seen = { times, at: now };
    await copy();
    if (now - this.#seen.at >= settledMs) this.#copiedTimes = times;
  }
}

function sumFileTimes(path: string): Promise<number> {
  return OpenFolder.use(path, async (folder) => {
    const names: string[] = [];
    for await (const { name } of await opendir(folder.at("."))) if (names.push(name) > filesMax) return Number.NaN;
    const files = await Promise.all(names.map(folder.inspect));
    // Unlike the newest time, the sum also changes after the clock was set back.
    return files.reduce((sum, file) => sum + ((file?.mtimeMs ?? 0) % 2 ** 32), 0);
  });
}
