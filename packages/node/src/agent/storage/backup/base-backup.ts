/**
 * Stores a database's base backup as a backup in two parts (docs/internals/storage.md). The first part is the live
 * files, or the engine's stream. The second has the overlay, which is what the engine adds when it ends the backup, and the changes of the
 * volume's files outside the data folder.
 */
import { constants, createWriteStream, openSync } from "node:fs";
import { mkdir, open, writeFile } from "node:fs/promises";
import { join, posix } from "node:path";
import { Socket } from "node:net";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { isBelow } from "@aether/core/internal/storage/job/backup-path";
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { canSetOwners, OpenFolder, setAccess } from "../../workloads/runtime/container/filling/open-folder.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { FirstPass } from "../capture/first-pass.ts";
import type { FolderCapture } from "../capture/folder-capture.ts";
import { changesName, removedName } from "../capture/parts.ts";
import { inFolder, lineageOf, listInodes } from "../capture/tree.ts";
import type { BackupTarget } from "../database/engine.ts";
import type { RunningDatabase } from "../database/ports.ts";
import { slow } from "../drivers/content.ts";
import { storeFirstPart, storeLiveFolder, storeSecondPart, withTwoParts, type FirstPart } from "./backup-in-passes.ts";
import { roomIn, whileRoomLasts } from "./disk-space-guard.ts";
import { graft } from "./graft.ts";
import type { Job } from "./job.ts";
import { captureMoment } from "./moment.ts";
import { endCapture, withCapture } from "./passes.ts";
import { explainOmission } from "./upload.ts";

type Fill = (folder: string) => Promise<void>;

interface Setting {
  /** Its `place` is the folder that the instance has. */
  readonly job: Job;
  readonly found: RunningDatabase;
  readonly scratch: string;
  readonly rereadsAll: boolean;
  readonly beginCapture: () => Promise<FolderCapture>;
}

const keepUpMs = 2_000;
const smallOverlayBytes = 64 * 2 ** 20;

/** `top` is the volume's folder, as the instance has it. */
export async function makeBaseBackup(job: Job, found: RunningDatabase, top: string): Promise<void> {
  const exclude = [...(job.order.exclude ?? []), found.server.database.path];
  await withTwoParts(job, (scratch, rereadsAll) =>
    whileOverlayFits(job, scratch, (signal) =>
      withCapture({ ...job, signal, place: async () => top }, scratch, exclude, async (guarded, beginCapture) => {
        const backup = new BaseBackup({ job: guarded, found, scratch, rereadsAll, beginCapture });
        await backup.make();
      }),
    ),
  );
}

/** A small overlay is made even on a disk that is nearly full, which needs its backup most. */
async function whileOverlayFits(job: Job, scratch: string, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const before = await roomIn(scratch);
  async function measure() {
    const room = await roomIn(scratch);
    return before.freeBytes - room.freeBytes > smallOverlayBytes ? room : null;
  }
  const advice = "the disk that holds the database's log during its backup; make room there, or back up at a quieter time";
  await whileRoomLasts(measure, (full) => work(AbortSignal.any([job.signal, full])), advice);
}

class BaseBackup implements BackupTarget {
  readonly #setting: Setting;
  readonly #path: string;
  /** The second part, unless the volume has more than the data folder. Then the capture's part gets the overlay from here. */
  readonly #part: string;
  readonly #overlay: string;
  #capture: FolderCapture | undefined;
  #logAfter: string | undefined;
  #endedAt = 0;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#path = setting.found.server.database.path;
    this.#part = join(setting.scratch, "database");
    this.#overlay = join(this.#part, changesName, this.#path);
  }

  async make(): Promise<void> {
    const { job, found } = this.#setting;
    await mkdir(this.#overlay, { recursive: true, mode: 0o700 });
    await this.#flushLog();
    job.reportProgress({ step: "beginning the database's backup" });
    await found.engine.backUp({ ...found.server, signal: job.signal }, this);
    // The window begins with the first piece after the backup's end.
    await this.#flushLog();
  }

  async storeLiveFiles(excluded: readonly string[], finish: Fill, keepUp?: Fill): Promise<void> {
    const failed = new AbortController();
    const ending = new AbortController();
    const keepingUp = (async () => {
      while (await sleep(keepUpMs, true, { signal: ending.signal }).catch(() => false)) await keepUp?.(this.#overlay);
    })().catch((error: unknown) => failed.abort(error));
    const stopKeepingUp = async (): Promise<void> => {
      ending.abort();
      await keepingUp;
      failed.signal.throwIfAborted();
    };
    try {
      const first = await this.#storeFolder(excluded, failed.signal);
      await this.#end(first, async () => {
        await this.#flushLog();
        await stopKeepingUp();
        this.#setting.job.reportProgress({ step: "ending the database's backup" });
        await finish(this.#overlay);
        this.#endedAt = Date.now();
      });
    } finally {
      await stopKeepingUp();
    }
  }

  /** restic can put a stream only at the top of a snapshot. Anywhere else it goes through the disk, into the overlay. */
  async storeStream(name: string, stream: Readable, exited: Promise<number>): Promise<void> {
    const { signal } = this.#setting.job;
    const piped = this.#path === "" ? await this.#storePipe(name, stream) : undefined;
    if (piped === undefined) await pipeline(stream, createWriteStream(join(this.#overlay, name), { mode: 0o600 }), { signal });
    const code = await exited;
    if (code !== 0) throw new Error(`the database's backup program has exited with code ${code}`);
    this.#endedAt = Date.now();
    await this.#end(piped ?? (await this.#storeFolder([""], signal)), async () => undefined);
  }

  /** A backup starts by itself, so it is worth making although the log's copy fails. That failure has its own alert. */
  async #flushLog(): Promise<void> {
    const { databases, order, signal } = this.#setting.job;
    this.#logAfter = (await databases?.flush(order.volume, "base-backup", signal).catch(() => null)) ?? this.#logAfter;
  }

  async #storeFolder(excluded: readonly string[], signal: AbortSignal): Promise<FirstPart> {
    const { job, rereadsAll, beginCapture } = this.#setting;
    const restic = await job.restic(AbortSignal.any([job.signal, signal]));
    const skipped = excluded.map((name) => posix.join(this.#path, name));
    let first!: FirstPart;
    await job.inSlot(async () => {
      if (this.#path !== "") this.#capture = await beginCapture();
      first = await storeLiveFolder(job, restic, rereadsAll, skipped);
    });
    // The log tells of each file that the database has deleted meanwhile. Nothing makes up for one that could not be read.
    if (first.omission?.isDeleted === false) throw explainOmission(first.omission);
    if (first.isEmpty && !excluded.includes("")) throw new Error("restic has found none of the database's files; try again");
    return first;
  }

  /** restic is started again after it has met a lock. The agent holds the pipe open, so that the next one gets the stream from its start. */
  async #storePipe(name: string, stream: Readable): Promise<FirstPart> {
    const { job, scratch } = this.#setting;
    const restic = await job.restic(job.signal);
    const pipe = join(scratch, "stream");
    await runTool("mkfifo", ["-m", "600", "--", pipe]);
    await using reader = await open(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
    const writer = new Socket({ fd: openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK), readable: false });
    writer.once("finish", () => writer.destroy());
    let written: Promise<number> | undefined;
    const words = ["--stdin", "--stdin-filename", name];
    let first!: FirstPart;
    try {
      await job.inSlot(async () => {
        // An engine may start its program only now, at the first read.
        written = pipeline(stream, writer).then(() => writer.bytesWritten);
        written.catch(() => undefined);
        first = await storeFirstPart(
          job,
          restic,
          { words, through: [inFolder, scratch], input: reader.fd, isEmpty: false },
          true,
        );
      });
    } finally {
      if (!writer.writableEnded) writer.destroy();
    }
    if (first.bytes !== (await written)) throw new Error("restic has stored only a part of the database's backup; try again");
    return first;
  }

  /** The hooks run, `endBackup` follows, and then the other volumes of a set pause their writers. */
  async #end(first: FirstPart, endBackup: () => Promise<void>): Promise<void> {
    const { job, found } = this.#setting;
    const capture = this.#capture;
    const rest =
      capture === undefined ? await this.#endAlone(endBackup) : await endCapture(job, capture, this.#outside(first), endBackup);
    const overlayBytes = await this.#handOverOverlay();
    if (capture !== undefined) {
      const grafted = await graft(
        join(this.#part, changesName),
        join(rest.folder, changesName),
        toBytes(this.#path),
        "move",
        job.signal,
      );
      if (grafted !== "done") throw new Error("the database's folder was moved during the backup; try again");
    }
    const log = this.#logAfter === undefined ? {} : { logAfter: this.#logAfter };
    await storeSecondPart(job, await job.restic(job.signal), first, {
      ...rest,
      isUnchanged: false,
      grownBytes: rest.grownBytes + overlayBytes,
      database: { ...found.server.database, ...log, endedAt: this.#endedAt },
    });
  }

  /** The data folder is the whole volume, so no writer needs a pause. */
  async #endAlone(endBackup: () => Promise<void>): Promise<{ folder: string; grownBytes: number; consistency: Consistency }> {
    const { job } = this.#setting;
    const spared = { tasks: new Set(job.writers().map(({ id }) => id)), hasChangedSince: async () => false };
    await captureMoment({ ...job, spared }, { isAtomic: true, prepare: endBackup, take: async () => undefined });
    await writeFile(join(this.#part, removedName), "");
    return { folder: this.#part, grownBytes: 0, consistency: "snapshot" };
  }

  /** The capture does not look into the data folder, and would take its files for ones that the first pass has too much. */
  #outside(first: FirstPart): FirstPass {
    const dataFolder = toBytes(this.#path);
    return {
      hasGaps: first.hasGaps,
      async *list(folders, isRecursive) {
        for await (const item of first.list(folders, isRecursive))
          if (item.path !== dataFolder && !isBelow(item.path, dataFolder)) yield item;
      },
    };
  }

  /** A restore takes owners and modes from the second part, so its folders get those of the live ones. It resolves with the overlay's size. */
  async #handOverOverlay(): Promise<number> {
    const { job } = this.#setting;
    const files = await Array.fromAsync(
      listInodes({ path: this.#overlay, enter: inFolder, exclude: [], signal: job.signal, isLive: false }),
    );
    await OpenFolder.use(`${await job.place()}/`, async (volume) => {
      for (const path of lineageOf(this.#path)) {
        const live = await volume.below(path === "" ? [] : path.split("/"), false, ({ handle }) => handle.stat());
        if (path === this.#path && canSetOwners())
          await runTool("chown", ["-hR", `+${live.uid}:+${live.gid}`, "--", this.#overlay], slow);
        await OpenFolder.use(join(this.#part, changesName, path), ({ handle }) => setAccess(handle, live, live.mode));
      }
    });
    return files.reduce((sum, { type, bytes }) => sum + (type === "file" ? bytes : 0), 0);
  }
}

/** As the captures hold a path: one character for each byte. */
const toBytes = (path: string): string => Buffer.from(path).toString("latin1");
