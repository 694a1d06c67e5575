/**
 * Makes a member's git repository equal to another member's: it fetches and verifies the missing packs, moves the branch, and removes the
 * packs that the source no longer has. If it is interrupted, the old repository remains, with some unused packs.
 */
import { createHash } from "node:crypto";
import { replaceFile, withFile, type FileFolder, type OpenFile } from "@aether/store/internal/file-folder";
import { ObjectDamaged } from "@aether/store/internal/git/object";
import { PackIndex } from "@aether/store/internal/git/pack-index";
import type { Repository } from "@aether/store/internal/git/repository";
import { packName, type AsideCause, type RepositoryHome, type RepositoryListing } from "./repository-home.ts";

/** Another member's repository. Both reject when it does not answer or breaks off. */
export interface MirrorSource {
  listing(): Promise<RepositoryListing>;
  read(name: string): AsyncIterable<Uint8Array>;
}

export interface Mirrored {
  readonly head: string | null;
  /** Bytes that were fetched. */
  readonly bytes: number;
  /** Where the old repository was moved because it was unreadable, or the source's history does not continue it. Null if it was only added to. */
  readonly aside: string | null;
}

/** Where a source's history begins, and where it is cut off. */
export interface SourceHistory {
  readonly head: string;
  readonly shallow: string;
}

/** What was fetched is not what it should be. */
export class MirrorFault extends Error {
  override readonly name = "MirrorFault";
}

export const filesMax = 4_096;
export const fileBytesMax = 64 * 1024 * 1024 * 1024;
const sumBytes = 20;
/** The name under which a file is written until it is verified. */
const incoming = "making-mirror";

/**
 * `listing` is the source's. A repository that cannot be read, or that the source's history does not continue, is moved aside and kept. If
 * only its newest commit differs, that commit is dropped: a deposed leader had just written it. Call in the home's `exclusive`. Rejects
 * with {@link MirrorFault}, and with the disk's errors.
 */
export async function mirror(home: RepositoryHome, source: MirrorSource, listing: RepositoryListing): Promise<Mirrored> {
  checkListing(listing);
  const own = await ownHead(home);
  const { head } = listing;
  if (head === null) return { head: own === damaged ? null : own, bytes: 0, aside: null };
  if (own === damaged) return mirrorFromScratch(home, source, listing, "damaged");
  const bytes = await fetchMissing(home.packs, source, listing);
  const repository = await home.repository();
  const cause = await findAsideCause(repository, own, { head, shallow: listing.shallow });
  if (cause !== null) {
    const again = await mirrorFromScratch(home, source, listing, cause);
    return { ...again, bytes: bytes + again.bytes };
  }
  // git's file `shallow` names the commits at which the history is cut off.
  if (listing.shallow !== "") await replaceFile(home.root, "shallow", listing.shallow);
  if (own !== head) await repository.moveHead(own, head);
  await removeOthers(home.packs, listing);
  await repository.refresh();
  return { head, bytes, aside: null };
}

/**
 * Fetches the source's packs and leaves the branch alone, so that `isWanted` can read the source's history here. They are removed again unless
 * it answers yes. Call in the home's `exclusive`. Rejects like {@link mirror}.
 */
export async function inspectSource(
  home: RepositoryHome,
  source: MirrorSource,
  listing: RepositoryListing,
  isWanted: () => Promise<boolean>,
): Promise<boolean> {
  checkListing(listing);
  const own = await home.listing(false);
  const repository = await home.repository();
  let isKept = false;
  try {
    await fetchMissing(home.packs, source, listing);
    await repository.refresh();
    isKept = await isWanted();
    return isKept;
  } finally {
    if (!isKept) {
      await removeOthers(home.packs, own);
      await repository.refresh();
    }
  }
}

/**
 * Whether the history of a source, whose packs have been fetched, contains one of the commits. Rejects with {@link ObjectDamaged} at a gap.
 * Below the source's cut a missing commit is no gap: the source drops those when it merges its packs.
 */
export async function containsAny(
  repository: Repository,
  { head, shallow }: SourceHistory,
  commits: readonly string[],
): Promise<boolean> {
  let hasReachedCut = false;
  try {
    for await (const { oid } of repository.log(Number.POSITIVE_INFINITY, head)) {
      if (commits.includes(oid)) return true;
      hasReachedCut ||= shallow.includes(oid);
    }
    return false;
  } catch (error) {
    if (hasReachedCut && error instanceof ObjectDamaged) return false;
    throw error;
  }
}

async function mirrorFromScratch(
  home: RepositoryHome,
  source: MirrorSource,
  listing: RepositoryListing,
  cause: AsideCause,
): Promise<Mirrored> {
  const aside = await home.moveAside(cause);
  return { ...(await mirror(home, source, listing)), aside };
}

const damaged = Symbol("damaged");

async function ownHead(home: RepositoryHome): Promise<string | null | typeof damaged> {
  try {
    const repository = await home.repository();
    const own = await repository.head();
    if (own !== null) await repository.commit(own);
    return own;
  } catch (error) {
    if (error instanceof ObjectDamaged) return damaged;
    throw error;
  }
}

/**
 * Null if the source's history contains this member's head or that commit's parent. The own repository was readable before, so damage is the
 * source's.
 */
async function findAsideCause(repository: Repository, own: string | null, source: SourceHistory): Promise<AsideCause | null> {
  try {
    await repository.refresh();
    await repository.commit(source.head);
    if (own === null) return null;
    const { parents, at: writtenAt } = await repository.commit(own);
    if (await containsAny(repository, source, [own, ...parents])) return null;
    // The source has dropped the commits that would link the two histories, so only the times tell whether this one has anything to keep.
    const [cut = ""] = source.shallow.split("\n");
    return cut !== "" && writtenAt < (await repository.commit(cut)).at ? "behind" : "diverged";
  } catch (error) {
    if (error instanceof ObjectDamaged)
      throw new MirrorFault(`the other repository is damaged: ${error.message}`, { cause: error });
    throw error;
  }
}

function checkListing({ head, files, shallow }: RepositoryListing): void {
  if (head !== null && !/^[0-9a-f]{40}$/.test(head)) throw new MirrorFault("the other repository's head is no commit");
  if (files.length > filesMax)
    throw new MirrorFault(`the other repository has ${files.length} files, at most ${filesMax} are taken`);
  if (!/^(?:[0-9a-f]{40}\n)*$/.test(shallow))
    throw new MirrorFault("where the other repository's history is cut off is not to be read");
  for (const { name, bytes } of files) {
    if (!packName.test(name)) throw new MirrorFault("the other repository has files that are no packs");
    if (!(bytes > sumBytes && bytes <= fileBytesMax)) throw new MirrorFault(`${name} cannot have ${bytes} bytes`);
  }
}

/** Fetches only packs that have an index, and each pack before its index, because git uses a pack as soon as its index exists. */
async function fetchMissing(folder: FileFolder, source: MirrorSource, { files }: RepositoryListing): Promise<number> {
  const sizes = new Map(files.map(({ name, bytes }) => [name, bytes]));
  const have = new Set(await folder.list());
  let fetched = 0;
  for (const [pack, bytes] of sizes) {
    if (!pack.endsWith(".pack")) continue;
    const index = `${pack.slice(0, -".pack".length)}.idx`;
    const indexBytes = sizes.get(index);
    if (indexBytes === undefined || (have.has(pack) && have.has(index))) continue;
    const sum = await fetchPack(folder, source, pack, bytes);
    await fetchIndex(folder, source, index, indexBytes, sum);
    fetched += bytes + indexBytes;
  }
  return fetched;
}

/** Returns the pack's trailer: the SHA-1 of all bytes before it. */
async function fetchPack(folder: FileFolder, source: MirrorSource, name: string, bytes: number): Promise<Buffer> {
  const sum = createHash("sha1");
  let tail = Buffer.alloc(0);
  await fetchFile(folder, source, name, bytes, (chunk) => {
    const all = Buffer.concat([tail, chunk]);
    const cut = Math.max(0, all.length - sumBytes);
    sum.update(all.subarray(0, cut));
    tail = all.subarray(cut);
  });
  if (!sum.digest().equals(tail)) throw new MirrorFault(`${name} did not come as it was written: its sum differs`);
  await folder.rename(incoming, name);
  await folder.sync();
  return tail;
}

async function fetchIndex(folder: FileFolder, source: MirrorSource, name: string, bytes: number, sum: Buffer): Promise<void> {
  const chunks: Uint8Array[] = [];
  await fetchFile(folder, source, name, bytes, (chunk) => chunks.push(chunk));
  if (!packOf(Buffer.concat(chunks)).equals(sum)) throw new MirrorFault(`${name} is not of its pack`);
  await folder.rename(incoming, name);
  await folder.sync();
}

/** The checksum of the pack that this index belongs to. Empty if the bytes are no index. */
function packOf(index: Buffer): Buffer {
  try {
    return new PackIndex(index).pack;
  } catch (error) {
    if (error instanceof ObjectDamaged) return Buffer.alloc(0);
    throw error;
  }
}

/** Writes the file under the name `incoming`, and shows each chunk to `see`. The caller verifies and renames it. */
async function fetchFile(
  folder: FileFolder,
  source: MirrorSource,
  name: string,
  bytes: number,
  see: (chunk: Uint8Array) => void,
): Promise<void> {
  await withFile(folder, incoming, "write", async (file: OpenFile) => {
    let length = 0;
    for await (const chunk of source.read(name)) {
      length += chunk.length;
      if (length > bytes) throw new MirrorFault(`${name} is longer than the ${bytes} bytes that it should have`);
      see(chunk);
      await file.write(chunk);
    }
    if (length !== bytes) throw new MirrorFault(`${name} ended after ${length} of ${bytes} bytes`);
    await file.sync();
  });
}

/** Removes the packs that the source does not list. Indexes go first, because git ignores a pack that has no index. */
async function removeOthers(folder: FileFolder, { files }: RepositoryListing): Promise<void> {
  const listed = new Set(files.map(({ name }) => name.slice(0, name.lastIndexOf("."))));
  const others = (await folder.list()).filter(
    (name) => /^pack-[0-9a-f]{40}\./.test(name) && !listed.has(name.slice(0, name.lastIndexOf("."))),
  );
  for (const name of others.toSorted((a, b) => Number(b.endsWith(".idx")) - Number(a.endsWith(".idx"))))
    await folder.remove(name);
  if (others.length > 0) await folder.sync();
}
