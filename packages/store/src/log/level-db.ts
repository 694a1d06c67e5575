/** LevelDB as the log's key-value store, and as the lock on a data folder. */
import { Level } from "level";
import { FolderBusy } from "./errors.ts";
import { readPages } from "./leveldb/pages.ts";
import type { KeyValue, Op } from "./ports.ts";

const MiB = 1024 * 1024;

/**
 * LevelDB maps each open table into memory, and a start reads them all: by default up to 990 would stay resident, which is the whole log.
 * This is the least that LevelDB allows.
 */
export const tablesOpenMax = 64;
/** LevelDB sets ten aside for its other files. */
export const maxOpenFiles = tablesOpenMax + 10;

/** To free a range, LevelDB rewrites its newest 25 MiB or so, whatever the range's size. */
const reclaimedBytesMin = 32 * MiB;

const hasCode = (error: unknown, code: string): boolean =>
  error instanceof Error && ((error as { code?: string }).code === code || hasCode(error.cause, code));

/** On Node, level is classic-level, which has this; its types leave it out. */
const destroyer = Level as unknown as { destroy(path: string): Promise<void> };
/** The same holds for these. */
interface Ranges {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
}

export interface FolderLock {
  release(): Promise<void>;
}

/**
 * Holds a folder for this process until released or ended, by an empty database in it: LevelDB's own lock, taken before
 * anything else is looked at. The files of a running member change all the time, and must not be evaluated from outside.
 * Rejects with {@link FolderBusy}.
 */
export async function lockFolder(path: string): Promise<FolderLock> {
  const open = async (): Promise<Level> => {
    const db = new Level(path);
    await db.open();
    return db;
  };
  // The database holds no data, so one that a power cut damaged is made again. `destroy` takes the same lock first.
  const held = await open()
    .catch(async (error: Error) => {
      if (hasCode(error, "LEVEL_LOCKED")) throw error;
      await destroyer.destroy(path);
      return open();
    })
    .catch((error: Error) => {
      throw hasCode(error, "LEVEL_LOCKED") ? new FolderBusy(path, error) : error;
    });
  return { release: () => held.close() };
}

/**
 * LevelDB as a {@link KeyValue}. Values are packed already, so it compresses nothing; the log keeps its own cache.
 * Its files keep LevelDB's small default size, because a compaction maps ten of them into memory.
 * Rejects with {@link FolderBusy} when the folder is open elsewhere, and with LevelDB's error on anything else.
 * Without `create`, a folder that holds no database is an error, never an empty one.
 */
export async function openLevelDb(path: string, options: { readonly create: boolean }): Promise<KeyValue> {
  const db = new Level<Buffer, Buffer>(path, {
    keyEncoding: "buffer",
    valueEncoding: "buffer",
    createIfMissing: options.create,
    compression: false,
    cacheSize: MiB,
    maxOpenFiles,
  });
  try {
    await db.open();
  } catch (error) {
    throw hasCode(error, "LEVEL_LOCKED") ? new FolderBusy(path, error) : error;
  }
  let reclaiming = Promise.resolve();
  return {
    batch: (ops, { sync }) => db.batch(ops as (Op & { readonly key: Buffer; readonly value: Buffer })[], { sync }),
    getSync: (key) => db.getSync(key as Buffer),
    pages: () => readPages(db.iterator({ highWaterMarkBytes: MiB, fillCache: false })),
    reclaim(start, end) {
      // After a fault of the disk LevelDB fails the next write, which is where the log notices it.
      reclaiming = reclaiming.then(() => reclaimRange(db as unknown as Ranges, start, end)).catch(() => undefined);
    },
    close: () => reclaiming.then(() => db.close()),
  };
}

/** A deletion frees room only when it has sunk to the old value's level. Below keys that only rise, that takes gigabytes of later writes. */
async function reclaimRange(db: Ranges, start: Uint8Array, end: Uint8Array): Promise<void> {
  if ((await db.approximateSize(start, end)) >= reclaimedBytesMin) await db.compactRange(start, end);
}
