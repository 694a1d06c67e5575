/** Snapshots as files: `<index>-<term>-<digest prefix>.snap` in one folder, each whole or not there. */
import { crc32 } from "node:zlib";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import type { EntryId, Membership, SnapMeta, SnapshotChunk, SnapshotStore, SnapshotWriter } from "@aether/raft/internal/types";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { type FileFolder, openFileFolder, type OpenFile, withFile } from "./file-folder.ts";
import { orMissing } from "./log/folder.ts";
import { noPace, ownPace, type Pace } from "./pace.ts";
import { encodeSnapshot, SnapshotDamaged, type SnapshotHead, SnapshotParser } from "./snapshot-file.ts";

/** The newest and the one before it, which a slow reader may still be streaming. */
const keep = 2;
/** The most received snapshots that are kept in addition, until they are restored. The oldest are kept, since restores go in order. */
const awaitedMax = 4;
const readMax = 1024 * 1024;
const readAhead = 256 * 1024;
/**
 * A file of hundreds of megabytes that is synced only when it is whole makes every other sync of the disk wait for all of it, the log's
 * among them. So each so many bytes are synced when they have been written.
 */
const syncBytes = 1024 * 1024;
/** A snapshot that is being received. The file `partialKey` says which one it is, so that its transfer can resume after a break. */
const partialFile = "receive.part";
const partialKey = "receive.key";
/** More than any key has; a longer one is none. */
const partialKeyMax = 1024;
const makingFile = "create.tmp";

/**
 * Opens the snapshots of a folder, made if need be. Every file is read and verified; one that is damaged is set aside as
 * `<name>.damaged` and does not count. What a crash left unfinished is removed, except a partial receive, which resumes.
 */
export const openSnapshots = async (dir: string): Promise<SnapshotStore> => openSnapshotsOn(await openFileFolder(dir), ownPace);

/** The same in any folder. `pace` makes the pauses for one long job: making a snapshot, or verifying one that was received or is checked. */
export async function openSnapshotsOn(folder: FileFolder, pace: () => Pace = () => noPace): Promise<SnapshotStore> {
  await folder.remove(makingFile);
  const found: SnapMeta[] = [];
  const names = (await folder.list()).filter((name) => name.endsWith(".snap"));
  for (const name of names) {
    try {
      const meta = await verifySnapshot(folder, name, noPace);
      if (nameOf(meta) !== name) throw new SnapshotDamaged("it is not the snapshot that its name says");
      found.push(meta);
    } catch (error) {
      if (!(error instanceof SnapshotDamaged)) throw error;
      await quarantine(folder, name);
    }
  }
  // More than are kept stay until the next one comes: the log may have been begun again with an older one, still to be restored.
  return new FileSnapshots(folder, found.toSorted(newestFirst), pace);
}

/** Durably, or it would be found damaged at every start. */
async function quarantine(folder: FileFolder, name: string): Promise<void> {
  await folder.rename(name, `${name}.damaged`);
  await folder.sync();
}

/** The rows of a snapshot, in order, from any store that holds it; throws {@link SnapshotDamaged} when a check fails. */
export async function* readRows(store: SnapshotStore, meta: SnapMeta): AsyncGenerator<Uint8Array> {
  const parser = new SnapshotParser(readChunks(store, meta));
  checkHead(await parser.head(), meta);
  yield* parser.rows();
}

async function* readChunks(store: SnapshotStore, meta: SnapMeta): AsyncGenerator<Uint8Array> {
  for (let offset = 0, eof = false; !eof;) {
    const chunk = await store.read(meta, offset, readAhead);
    yield chunk.bytes;
    offset += chunk.bytes.length;
    ({ eof } = chunk);
  }
}

/** Reads a whole file and gives what it is a snapshot of. Throws {@link SnapshotDamaged}. */
const verifySnapshot = (folder: FileFolder, name: string, pace: Pace): Promise<SnapMeta> =>
  withFile(folder, name, "read", async (file) => {
    const parser = new SnapshotParser(readPieces(file, pace));
    const { id, membership, digest } = await parser.head();
    await parser.finish();
    return { id, membership, digest, bytes: await file.size() };
  });

async function* readPieces(file: OpenFile, pace: Pace): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(readAhead);
  for (let offset = 0; ;) {
    const piece = await file.read(offset, readAhead, buffer);
    if (piece.length === 0) return;
    yield piece;
    offset += piece.length;
    await pace.rest();
  }
}

/** Whether `length` bytes more after `before` reach the next place at which a growing file is synced. */
const endsSyncRun = (before: number, length: number): boolean =>
  Math.floor(before / syncBytes) < Math.floor((before + length) / syncBytes);

const newestFirst = (a: SnapMeta, b: SnapMeta): number => b.id.index - a.id.index || b.id.term - a.id.term;
/** Ignores the size: members pack the same state differently, and their snapshots of it still count as the same. */
const isSame = (a: SnapMeta, b: SnapMeta): boolean =>
  a.id.index === b.id.index && a.id.term === b.id.term && a.digest === b.digest;
const nameOf = ({ id, digest }: Pick<SnapMeta, "id" | "digest">): string =>
  `${id.index}-${id.term}-${digest.slice(0, 16).replaceAll(/[^A-Za-z0-9]/g, "_")}.snap`;
/** Names one snapshot for resuming: the same text for equal metas, whatever made the objects. */
const keyOf = ({ id, digest, bytes }: SnapMeta): string => `${id.index}/${id.term}/${digest}/${bytes}\n`;

function checkHead(head: SnapshotHead, meta: SnapMeta): void {
  const same = head.id.index === meta.id.index && head.id.term === meta.id.term && head.digest === meta.digest;
  if (!same || membersOf(head) !== membersOf(meta)) throw new SnapshotDamaged(`the file is not snapshot ${nameOf(meta)}`);
}

const membersOf = ({ membership: m }: SnapshotHead): string =>
  JSON.stringify([m.voters, m.outgoing, m.learners, m.learnersNext, m.autoLeave]);

class FileSnapshots implements SnapshotStore {
  readonly #folder: FileFolder;
  readonly #pace: () => Pace;
  /** Verified and durable, newest first. */
  #held: SnapMeta[];
  #making = false;
  /** Snapshots get their names one after the other. */
  readonly #adopting = new OneAtATime();
  #receiving: PartialReceive | null = null;
  readonly #beginning = new OneAtATime();
  /** Begun to be read last and not read to its end: a restore takes its time, and newer ones may come in meanwhile. */
  #reading: SnapMeta | null = null;
  /** Received and not read to their end: the log may already begin with one whose restore waits its turn. Oldest first. */
  #awaited: SnapMeta[] = [];

  constructor(folder: FileFolder, held: SnapMeta[], pace: () => Pace) {
    this.#folder = folder;
    this.#held = held;
    this.#pace = pace;
  }

  async create(at: EntryId, membership: Membership, digest: string, rows: AsyncIterable<Uint8Array>): Promise<SnapMeta> {
    if (this.#making) throw new Error("a snapshot is being made already");
    this.#making = true;
    try {
      let bytes = 0;
      const pace = this.#pace();
      await withFile(this.#folder, makingFile, "write", async (file) => {
        for await (const piece of encodeSnapshot({ id: at, membership, digest }, rows)) {
          await file.write(piece);
          if (endsSyncRun(bytes, piece.length)) await file.sync();
          bytes += piece.length;
          await pace.rest();
        }
        await failpoints.at?.("beforeSnapSync");
        await file.sync();
      });
      const meta = { id: at, membership, digest, bytes };
      const adopted = await this.#adopt(makingFile, meta, false);
      if (adopted !== meta) await this.#folder.remove(makingFile);
      return adopted;
    } catch (error) {
      await this.#folder.remove(makingFile);
      throw error;
    } finally {
      this.#making = false;
    }
  }

  latest(): SnapMeta | null {
    return this.#held[0] ?? null;
  }

  has(m: SnapMeta): boolean {
    return this.#find(m) !== undefined;
  }

  async check(m: SnapMeta): Promise<boolean> {
    const held = this.#find(m);
    if (held === undefined) return false;
    try {
      await verifySnapshot(this.#folder, nameOf(held), this.#pace());
      return true;
    } catch (error) {
      // a newer one may have taken its place while it was read
      if (this.#find(m) !== held) return false;
      if (!(error instanceof SnapshotDamaged)) throw error;
      this.#held = this.#held.filter((one) => one !== held);
      await quarantine(this.#folder, nameOf(held));
      return false;
    }
  }

  async read(m: SnapMeta, offset: number, max: number): Promise<SnapshotChunk> {
    const held = this.#find(m);
    if (held === undefined) throw new Error(`snapshot ${nameOf(m)} is not held here any more`);
    const size = Math.max(0, Math.min(max, readMax, held.bytes - offset));
    const eof = offset + size >= held.bytes;
    if (offset === 0) this.#reading = m;
    if (eof) this.#readToEnd(m);
    const parts: Uint8Array[] = [];
    await withFile(this.#folder, nameOf(m), "read", async (file) => {
      for (let done = 0; done < size;) {
        const part = await file.read(offset + done, size - done);
        if (part.length === 0) throw new SnapshotDamaged(`${nameOf(m)} ends at byte ${offset + done} of ${held.bytes}`);
        parts.push(part);
        done += part.length;
      }
    });
    const [bytes = new Uint8Array(0)] = parts.length === 1 ? parts : [Buffer.concat(parts)];
    return { bytes, crc: crc32(bytes), eof };
  }

  /** Begins or resumes a receive. It takes over from the one before, and waits for that one's writes, since all use the same files. */
  begin(m: SnapMeta): Promise<SnapshotWriter> {
    return this.#beginning.run(() => this.#beginNow(m));
  }

  async #beginNow(m: SnapMeta): Promise<SnapshotWriter> {
    this.#receiving?.supersede();
    await this.#receiving?.done();
    const receiving = await PartialReceive.resume(this.#folder, m, this.#pace, async () => {
      if (this.#awaited.length < awaitedMax) this.#awaited.push(m);
      await this.#adopt(partialFile, m, true);
    });
    this.#receiving = receiving;
    return receiving;
  }

  #find(m: SnapMeta): SnapMeta | undefined {
    return this.#held.find((held) => isSame(held, m));
  }

  /** A read of this snapshot has reached its end. It and the received ones before it no longer wait for a restore, so they may be pruned. */
  #readToEnd(m: SnapMeta): void {
    if (this.#reading !== null && isSame(this.#reading, m)) this.#reading = null;
    this.#awaited = this.#awaited.filter((waiting) => waiting.id.index > m.id.index);
  }

  /** Removes all but the newest few, the one that is being read, and those that wait to be restored. */
  async #prune(): Promise<void> {
    const needed = [...this.#awaited, ...(this.#reading === null ? [] : [this.#reading])];
    const old = this.#held.filter((meta, place) => place >= keep && !needed.some((one) => isSame(one, meta)));
    this.#held = this.#held.filter((meta) => !old.includes(meta));
    for (const meta of old) await this.#folder.remove(nameOf(meta));
    if (old.length > 0) await this.#folder.sync();
  }

  /** Makes a whole, synced file one of the snapshots, and gives the one that counts. */
  #adopt(name: string, meta: SnapMeta, received: boolean): Promise<SnapMeta> {
    return this.#adopting.run(() => this.#adoptNow(name, meta, received));
  }

  /** If the same snapshot was both made and received, the first stays: somebody may be reading its file, and its name is durable. */
  async #adoptNow(name: string, meta: SnapMeta, received: boolean): Promise<SnapMeta> {
    const known = this.#find(meta);
    if (known !== undefined) return known;
    await failpoints.at?.(received ? "beforeReceivedRename" : "beforeSnapRename");
    await this.#folder.rename(name, nameOf(meta));
    await failpoints.at?.(received ? "afterReceivedRename" : "afterSnapRename");
    await this.#folder.sync();
    this.#held = [...this.#held.filter((held) => nameOf(held) !== nameOf(meta)), meta].toSorted(newestFirst);
    await this.#prune();
    return meta;
  }
}

/** The one partial snapshot that may be on its way in, with a note beside it of which one it is. */
class PartialReceive implements SnapshotWriter {
  readonly #folder: FileFolder;
  readonly #meta: SnapMeta;
  readonly #pace: () => Pace;
  readonly #adopt: () => Promise<void>;
  #offset: number;
  /** What it is doing with its files, or was. */
  #doing: Promise<unknown> = Promise.resolve();
  #state: "open" | "superseded" | "ended" = "open";

  static async resume(folder: FileFolder, meta: SnapMeta, pace: () => Pace, adopt: () => Promise<void>): Promise<PartialReceive> {
    const known = await withFile(folder, partialKey, "read", (file) => file.read(0, partialKeyMax)).catch(orMissing);
    const size = (await withFile(folder, partialFile, "read", (file) => file.size()).catch(orMissing)) ?? 0;
    const key = Buffer.from(keyOf(meta));
    const resumes = known !== undefined && key.equals(known) && size <= meta.bytes;
    if (!resumes) {
      await folder.remove(partialFile);
      await withFile(folder, partialKey, "write", async (file) => {
        await file.write(key);
        await file.sync();
      });
    }
    return new PartialReceive(folder, meta, resumes ? size : 0, pace, adopt);
  }

  private constructor(folder: FileFolder, meta: SnapMeta, offset: number, pace: () => Pace, adopt: () => Promise<void>) {
    this.#folder = folder;
    this.#meta = meta;
    this.#offset = offset;
    this.#pace = pace;
    this.#adopt = adopt;
  }

  get offset(): number {
    return this.#offset;
  }

  async write(offset: number, bytes: Uint8Array, crc: number): Promise<void> {
    this.#checkOpen();
    if (offset !== this.#offset)
      throw new Error(`bytes from ${offset} do not follow byte ${this.#offset} of ${nameOf(this.#meta)}`);
    if (offset + bytes.length > this.#meta.bytes)
      throw new Error(`${nameOf(this.#meta)} has ${this.#meta.bytes} bytes, not ${offset + bytes.length}`);
    if (crc32(bytes) !== crc) throw new Error(`bytes from ${offset} of ${nameOf(this.#meta)} were altered on the way`);
    // Counted before it is written, so that a second call cannot put its bytes at the same place.
    this.#offset += bytes.length;
    // Opened again each time: a receive that its sender gives up holds no file open.
    await this.#track(() =>
      withFile(this.#folder, partialFile, "append", async (file) => {
        await file.write(bytes);
        if (endsSyncRun(offset, bytes.length)) await file.sync();
      }),
    );
  }

  async commit(): Promise<void> {
    this.#checkOpen();
    if (this.#offset !== this.#meta.bytes)
      throw new Error(`${nameOf(this.#meta)} has ${this.#offset} of ${this.#meta.bytes} bytes so far`);
    this.#state = "ended";
    await this.#track(() => this.#finish());
  }

  async #finish(): Promise<void> {
    try {
      await failpoints.at?.("beforeReceivedSync");
      await withFile(this.#folder, partialFile, "read", (file) => file.sync());
      checkHead(await verifySnapshot(this.#folder, partialFile, this.#pace()), this.#meta);
      await this.#adopt();
    } finally {
      // Whether the snapshot was adopted or found damaged, these files must not be resumed.
      await this.#discard();
    }
  }

  async abort(): Promise<void> {
    if (this.#state !== "open") return;
    this.#state = "ended";
    await this.#track(() => this.#discard());
  }

  /** Another receive takes the place; what came so far stays on disk for it, should it be the same snapshot. */
  supersede(): void {
    if (this.#state === "open") this.#state = "superseded";
  }

  /** Resolves when nothing of it is under way: the next receive uses the same files. */
  async done(): Promise<void> {
    await this.#doing;
  }

  /** Runs the step, and has {@link done} wait for it. */
  #track(step: () => Promise<void>): Promise<void> {
    const doing = step();
    this.#doing = Promise.allSettled([this.#doing, doing]);
    return doing;
  }

  #checkOpen(): void {
    if (this.#state !== "open")
      throw new Error(`the receive of ${nameOf(this.#meta)} has ${this.#state === "ended" ? "ended" : "been taken over"}`);
  }

  async #discard(): Promise<void> {
    await this.#folder.remove(partialFile);
    await this.#folder.remove(partialKey);
  }
}
