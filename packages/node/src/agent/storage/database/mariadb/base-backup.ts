/**
 * Streams a base backup. mariadb-backup waits whenever its output is not read, and at its end it holds locks against the server's writers. So
 * the agent then takes the rest into memory, and ends the program if even that does not suffice: a dead repository must stop no database.
 */
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Execution } from "../../../workloads/runtime/runtime.ts";
import type { BackupTarget, Server } from "../engine.ts";
import { awaitEnd } from "../await-end.ts";
import { linesOf } from "../program-output.ts";
import { explainFailure, startClient } from "./programs.ts";

export const streamName = "mariadb-backup.mbstream";

const smallFilesScript = embed(import.meta.url, "./small-files.sh");
/** At its end the program holds commits back until it next reads the redo log, which by default it does once a second. */
const backupCommand = ["mariadb-backup", "--backup", "--stream=mbstream", "--target-dir=/tmp", "--log-copy-interval=20"];
const unreadBytesMax = { free: 4 * 2 ** 20, locked: 64 * 2 ** 20 };
const lockedStallMsMax = 5_000;

export async function backUp(server: Server, target: BackupTarget): Promise<void> {
  const firstRead = Promise.withResolvers<void>();
  const stream = new Readable({ read: () => firstRead.resolve() });
  let failure: unknown;
  async function write(): Promise<number> {
    // The job may wait for its turn, and the server would overwrite its redo log under a program that waits as long.
    await firstRead.promise;
    try {
      await append(server, await server.exec(["sh", "-c", smallFilesScript, "sh", server.folder.inside]), stream);
      await append(server, await startClient(server, backupCommand), stream);
      return 0;
    } catch (error) {
      if (!stream.destroyed) failure = error;
      return 1;
    } finally {
      stream.push(null);
    }
  }
  try {
    await target.storeStream(streamName, stream, write());
  } catch (error) {
    // The program's own words say more than its exit code.
    throw failure ?? error;
  } finally {
    stream.destroy();
  }
}

async function append(server: Server, execution: Execution, stream: Readable): Promise<void> {
  const holdsLocks = watchLocks(execution.stderr);
  async function copy(): Promise<void> {
    for await (const chunk of execution.stdout) {
      if (stream.destroyed) return execution.kill();
      stream.push(chunk);
      for (let lockedMs = 0; stream.readableLength > unreadBytesMax[holdsLocks() ? "locked" : "free"]; await sleep(10)) {
        if (stream.destroyed) break;
        if (holdsLocks()) lockedMs += 10;
        if (lockedMs > lockedStallMsMax)
          throw new Error("the repository took no data while the backup held writers back; try again");
      }
    }
  }
  execution.stdin.end();
  try {
    const [ended] = await Promise.all([awaitEnd(execution, server.signal), copy()]);
    if (ended.code !== 0) throw explainFailure(server, ended);
  } finally {
    execution.kill();
  }
}

/** Newer programs name each stage, and acquire a harmless lock at their start. Older ones take all locks at once. */
function watchLocks(stderr: Readable): () => boolean {
  let namesStages = false;
  let holdsLocks = false;
  linesOf(stderr).on("line", (line) => {
    namesStages ||= line.includes("BACKUP STAGE START");
    holdsLocks ||= line.includes(namesStages ? "BACKUP STAGE FLUSH" : "Acquiring BACKUP LOCKS");
  });
  return () => holdsLocks;
}
