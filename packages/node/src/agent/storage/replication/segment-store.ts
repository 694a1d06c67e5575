/**
 * The large files of a replica. Each segment has a store of its own, `segments/DIGEST_OF_PATH/NUMBER`, in which its list is one more chunk.
 * So a copy needs the digests of one segment at a time, and leaves alone those that have not changed.
 *
 * Invariant: a segment keeps all that the committed listing needs. Beside that it has the newest list that was received, complete and synced.
 */
import { hash } from "node:crypto";
import { link, mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { listFolder, syncFolder } from "@aether/system/internal/durable-file";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import type { Chunks } from "./disk-chunks.ts";
import { bytesOf, filesOf, hole, segmentation, segmented, type FileEntry, type Listing } from "./listing.ts";
import type { Records } from "./records.ts";
import type { SegmentAnswer, SegmentRequest } from "./segments.ts";
import { ChunkStore } from "./store.ts";

const folderOf = (store: ChunkStore, path: string): string => join(store.path, "segments", hash("sha256", path));
const segmentOf = (store: ChunkStore, path: string, at: number): ChunkStore =>
  new ChunkStore(join(folderOf(store, path), `${at}`));
const isDigest = (text: string): boolean => /^[0-9a-f]{64}$/.test(text);

/** Null if it is missing or damaged. */
async function readList(segment: ChunkStore, digest: string): Promise<readonly string[] | null> {
  if (digest === hole) return [];
  const bytes = isDigest(digest) ? await segment.chunk(digest) : null;
  return bytes && (JSON.parse(bytes.toString()) as string[]);
}

const listNeeded = async (segment: ChunkStore, digest: string): Promise<readonly string[]> =>
  [digest, ...((await readList(segment, digest)) ?? [])].filter((each) => each !== hole);

function fileIn(listing: Listing, path: string): FileEntry | undefined {
  const entry = listing.get(path);
  return entry?.type === "file" ? entry : undefined;
}

/** The chunks of any file that are not zeros, each verified. */
export async function* readContent(store: ChunkStore, { path, chunks, segments }: FileEntry): Chunks {
  const damaged = (): Error => new Error(`the replica's copy of ${JSON.stringify(bytesOf(path).toString())} is damaged`);
  for (const [at, segment] of (segments ?? [hole]).entries()) {
    const from = segments === undefined ? store : segmentOf(store, path, at);
    const list = segments === undefined ? chunks : await readList(from, segment);
    if (list === null) throw damaged();
    for (const [index, digest] of list.entries()) {
      const bytes = digest === hole ? undefined : await from.chunk(digest);
      if (bytes === null) throw damaged();
      if (bytes !== undefined) yield [at * segmentation.chunks + index, bytes];
    }
  }
}

/** For one copy. */
export class SegmentReceiver {
  readonly #store: ChunkStore;
  readonly #committed: Listing;
  readonly #sample: string;
  /** By the path of a segment's store, the digest of its newest list. */
  readonly #received = new Map<string, string>();

  /** `sample` is as for {@link ChunkStore.inventory}. */
  constructor(store: ChunkStore, committed: Listing, sample: string) {
    this.#store = store;
    this.#committed = committed;
    this.#sample = sample;
  }

  /** The committed listing, in which a damaged large file has no stamp, so that the primary reads it again. */
  async inspect(): Promise<Listing> {
    const listing = new Map(this.#committed);
    for (const entry of filesOf(listing))
      for (const [at, digest] of (entry.segments ?? []).entries()) {
        if (digest === hole) continue;
        const segment = segmentOf(this.#store, entry.path, at);
        const held = new Set((await readList(segment, digest)) && (await segment.inventory(this.#sample)));
        if (!(await listNeeded(segment, digest)).every((each) => held.has(each)))
          listing.set(entry.path, { ...entry, stamp: "" });
      }
    return listing;
  }

  /** Answers a record `segment`, and takes the records up to its `list`. */
  async receive(records: Records, request: Buffer): Promise<void> {
    const { path, at, base } = JSON.parse(request.toString()) as SegmentRequest;
    if (!Number.isSafeInteger(at) || at < 0) throw new Error("the other node has named no segment");
    const segment = segmentOf(this.#store, path, at);
    const known = fileIn(this.#committed, path);
    await this.#adopt(segment, known?.chunks.slice(at * segmentation.chunks, (at + 1) * segmentation.chunks) ?? []);
    const list = await readList(segment, base);
    const held = await segment.inventory(this.#sample);
    if (list === null) throw new Error("a list of the replica is damaged; the copy is tried again");
    await records.write("have", JSON.stringify({ list, held } satisfies SegmentAnswer));
    let record = await records.read("chunk", "list");
    for (; record.type === "chunk"; record = await records.read("chunk", "list")) await segment.add(record.content);
    await segment.add(record.content);
    const digest = hash("sha256", record.content);
    const needed = [digest, ...(JSON.parse(record.content.toString()) as string[]).filter((each) => each !== hole)];
    await segment.accept(new Set(needed));
    for (let folder = segment.path; folder !== dirname(this.#store.path); folder = dirname(folder)) await syncFolder(folder);
    await segment.keepOnly("chunks", new Set([...needed, ...(await listNeeded(segment, known?.segments?.[at] ?? hole))]));
    this.#received.set(segment.path, digest);
  }

  /** Throws unless each segment is the committed one, or was received. */
  check(listing: Listing): void {
    for (const { path, chunks, segments } of filesOf(listing)) {
      const isHeld = (digest: string, at: number): boolean =>
        [hole, fileIn(this.#committed, path)?.segments?.[at], this.#received.get(segmentOf(this.#store, path, at).path)].includes(
          digest,
        );
      if (!(segments?.every(isHeld) ?? !chunks.includes(segmented))) throw new Error("the copy is not complete");
    }
  }

  /** Deletes the large files that neither the draft nor the committed listing has, so that those of failed copies do not pile up. */
  dropBesides = (draft: Listing): Promise<void> => this.#keepFiles([...filesOf(draft), ...filesOf(this.#committed)]);

  /** Call it when `listing` is committed. */
  async tidy(listing: Listing): Promise<void> {
    await this.#keepFiles(filesOf(listing));
    for (const { path, segments } of filesOf(listing))
      for (const at of segments === undefined ? [] : (await listFolder(folderOf(this.#store, path))).map(Number)) {
        const segment = segmentOf(this.#store, path, at);
        const digest = segments?.[at] ?? hole;
        if (digest === hole) await removeTree(segment.path);
        else if (this.#received.has(segment.path)) await segment.keepOnly("chunks", new Set(await listNeeded(segment, digest)));
      }
  }

  async #keepFiles(files: readonly FileEntry[]): Promise<void> {
    const kept = new Set(files.flatMap(({ path, segments }) => (segments === undefined ? [] : folderOf(this.#store, path))));
    for (const name of await listFolder(join(this.#store.path, "segments")))
      if (!kept.has(join(this.#store.path, "segments", name))) await removeTree(join(this.#store.path, "segments", name));
  }

  /** A file that has grown large, or was copied by an earlier release, need not be sent again. A chunk that cannot be linked is. */
  async #adopt(segment: ChunkStore, digests: readonly string[]): Promise<void> {
    await mkdir(join(segment.path, "chunks"), { recursive: true, mode: 0o700 });
    for (const digest of digests.filter(isDigest))
      await link(join(this.#store.path, "chunks", digest), join(segment.path, "chunks", digest)).catch(() => undefined);
  }
}
