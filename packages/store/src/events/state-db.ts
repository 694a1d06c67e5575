/**
 * The state folder's database as a small port, its key layout, and LevelDB behind the port.
 *
 * Layout: `meta` names the live generation and the applied index; all other keys begin with their generation (u32), so
 * that a snapshot is loaded beside the old state and one synced write of `meta` switches over.
 *
 * | key after the generation | value (sealed with a CRC over key and value) |
 * |---|---|
 * | `r` noun 0 id | row |
 * | `s` u64 first seq | a pack of remembered answers (answer-pack.ts) |
 * | `h` u64 first index | a pack of history: which entries tell of which things (history-index.ts) |
 * | `c` u64 first index | chain digests of consecutive entries, 32 bytes each |
 */
import { readdir } from "node:fs/promises";
import { Level } from "level";
import { orMissing } from "../log/folder.ts";
import { maxOpenFiles } from "../log/level-db.ts";
import { inspectDatabase } from "../log/leveldb/inspect.ts";
import { readPages } from "../log/leveldb/pages.ts";
import { readU64, writeU64 } from "./audit-chain.ts";
import { Damaged, utf8Slice } from "./value-codec.ts";

export type StateOp =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "del"; readonly key: Uint8Array };

export interface Range {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** A frozen view of the database; must be closed. */
export interface StateView {
  scan(range: Range): AsyncIterable<readonly Pair[]>;
  close(): Promise<void>;
}

export interface StateDb {
  /** One atomic write, durable when it resolves, until when the ops' bytes must not change. A rejection is fatal to the process. */
  write(ops: readonly StateOp[]): Promise<void>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** Ascending, in pages. */
  scan(range: Range): AsyncIterable<readonly Pair[]>;
  /** The last pair of the range. */
  last(range: Range): Promise<Pair | undefined>;
  /** The view is of the moment of the call. */
  view(): StateView;
  /** Drops a whole range; not durable: after a crash any of it may be there again, though what was written later is there too. */
  clear(range: Range): Promise<void>;
  close(): Promise<void>;
}

export const metaKey: Uint8Array = Buffer.from("meta");

export type KeyKind = "r" | "s" | "h" | "c";

export const generationBytes = 4;

export const withGeneration = (generation: number, rest: Uint8Array): Buffer => {
  const key = Buffer.allocUnsafe(generationBytes + rest.length);
  key.writeUInt32BE(generation, 0);
  key.set(rest, generationBytes);
  return key;
};

/** The key without its generation. It is the same on every member, and a value's CRC covers it. */
export const bareKey = (key: Uint8Array): Uint8Array => key.subarray(generationBytes);

export const kindRange = (generation: number, kind: KeyKind): Range => ({
  gte: withGeneration(generation, Buffer.from(kind)),
  lt: withGeneration(generation, Buffer.from([kind.charCodeAt(0) + 1])),
});

/** Generations stay below this, so that all their keys sort before `meta`: one more with every restore is far from it. */
export const generationMax = 2 ** 24;

/** All keys of generations [from, to). */
export const generationRange = (from: number, to: number): Range => ({
  gte: withGeneration(from, new Uint8Array()),
  lt: withGeneration(to, new Uint8Array()),
});

export const rowKey = (noun: string, id: string): Buffer => Buffer.from(`r${noun}\0${id}`);

export function parseRowKey(bare: Uint8Array): readonly [noun: string, id: string] {
  const text = utf8Slice.call(bare, 1, bare.length);
  const cut = text.indexOf("\0");
  return [text.slice(0, cut), text.slice(cut + 1)];
}

/** The key of a pack, without its generation: the kind, and the first seq or index in the pack. */
export function numberKey(kind: "s" | "h" | "c", n: number): Buffer {
  const key = Buffer.allocUnsafe(9);
  key.write(kind, 0);
  writeU64(key, n, 1);
  return key;
}

/** The number at the end of an `s`, `c` or `h` key. */
export const keyNumber = (key: Uint8Array): number =>
  readU64(Buffer.from(key.buffer, key.byteOffset, key.byteLength), key.length - 8);

/** A write up to this size is handed over in one call, and so is each step of a larger one. */
const putsAtOnceMax = 4_096;
const bytesAtOnceMax = 4 * 1024 * 1024;

/**
 * One atomic, synced write. LevelDB copies it on the calling thread, so a large one is put together in steps, with turns of the event loop
 * between them. A step must take far more rows than a turn changes, or the next flush would be larger still.
 */
async function writeInSteps(db: Level<Uint8Array, Uint8Array>, ops: readonly StateOp[]): Promise<void> {
  const all = ops.reduce((sum, op) => sum + (op.type === "put" ? op.value.length : 0), 0);
  if (ops.length <= putsAtOnceMax && all <= bytesAtOnceMax) return db.batch(ops as StateOp[], { sync: true });
  const batch = db.batch();
  try {
    let puts = 0;
    let bytes = 0;
    for (const op of ops) {
      if (puts === putsAtOnceMax || bytes >= bytesAtOnceMax) {
        await new Promise((resolve) => setImmediate(resolve));
        puts = 0;
        bytes = 0;
      }
      puts++;
      if (op.type === "put") {
        bytes += op.value.length;
        batch.put(op.key, op.value);
      } else batch.del(op.key);
    }
    await batch.write({ sync: true });
  } finally {
    await batch.close();
  }
}

/**
 * Opens or creates the folder. Its files are checked first, because LevelDB serves altered ones, or ends the process over
 * them. Rejects with Damaged, with LevelDB's error when it cannot make sense of the files, or when another process holds them.
 */
export async function openLevelDbState(dir: string): Promise<StateDb> {
  const present = (await readdir(dir).catch(orMissing)) ?? [];
  const found = present.length === 0 ? null : await inspectDatabase(dir);
  if (found?.state === "damaged") throw new Damaged(found.detail);
  const db = new Level<Uint8Array, Uint8Array>(dir, {
    keyEncoding: "view",
    valueEncoding: "view",
    // the check of the files reads no compressed blocks
    compression: false,
    // rows are read from memory: what is read here, at a start or for a snapshot, is read once
    cacheSize: 1024 * 1024,
    maxOpenFiles,
    writeBufferSize: 8 * 1024 * 1024,
  });
  await db.open();
  type Snapshot = ReturnType<typeof db.snapshot>;
  // The iterator is made when the reading begins, since only a reading closes it.
  async function* pages(range: Range, snapshot: Snapshot | undefined): AsyncIterable<readonly Pair[]> {
    yield* readPages(db.iterator({ ...range, snapshot, highWaterMarkBytes: 256 * 1024 }));
  }
  return {
    write: (ops) => writeInSteps(db, ops),
    get: (key) => db.get(key),
    scan: (range) => pages(range, undefined),
    last: async (range) => (await db.iterator({ ...range, reverse: true, limit: 1 }).all())[0],
    view: () => {
      const snapshot = db.snapshot();
      return { scan: (range) => pages(range, snapshot), close: () => snapshot.close() };
    },
    clear: (range) => db.clear(range),
    close: () => db.close(),
  };
}
