/** What a copy of a volume consists of. Names are bytes, held as Latin-1 text. */
import { hash } from "node:crypto";
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";

export const chunkBytes = 2 ** 20;
/** Both ends hold a listing in memory. */
export const entriesMax = 200_000;
/** It leaves room for the data folder within PATH_MAX. */
export const pathBytesMax = 3_000;
/**
 * A file that has not changed for this long is settled: a later pass may trust its times instead of reading it. Newer times prove nothing,
 * because they are coarse, and a write sets them before it copies its bytes.
 */
export const settledMs = 2_000;
/** Stands for a chunk of zeros, which is neither sent nor written. */
export const hole = "";
/**
 * A larger file is listed in segments of so many chunks, and neither end holds more than one segment's digests (segments.ts). `chunks` is
 * part of the stored format. Only tests change these.
 */
export const segmentation = { aboveBytes: 32 * 2 ** 30, chunks: 1_024 };
/** The only chunk of such a file. A replica that knows segments says that it has it. To an older one the copy is damaged, and not empty. */
export const segmented = "segmented";

const zeros = Buffer.alloc(chunkBytes);
export const digestOfChunk = (bytes: Buffer): string =>
  bytes.equals(zeros.subarray(0, bytes.length)) ? hole : hash("sha256", bytes);

/** Extended attributes by name, with their values in base64. */
export type Attributes = Readonly<Record<string, string>>;

interface Inode {
  /** "/" is the volume. */
  readonly path: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeMs: number;
  /** Inode number, size and times at the primary. */
  readonly stamp: string;
  /** Of a file or folder that has any. */
  readonly attributes?: Attributes;
  /** Its attributes were read, and any later change of them changes the stamp. */
  readonly hasSettledAttributes?: true;
}

/** `settled`: any later change of the content changes the stamp. */
export type FileEntry = Inode & {
  readonly type: "file";
  readonly size: number;
  readonly chunks: readonly string[];
  /** Of a large file: the digest of each segment's list of chunks, or `hole`. */
  readonly segments?: readonly string[];
  readonly settled: boolean;
};
export type Entry =
  | FileEntry
  | (Inode & ({ readonly type: "folder" } | { readonly type: "symlink" | "hardlink"; readonly target: string }));

/** By path, parents first. */
export type Listing = ReadonlyMap<string, Entry>;

export const bytesOf = (name: string): Buffer => Buffer.from(name, "latin1");

export const changedAtOf = ({ stamp }: Entry): number => Number(stamp.split(" ").at(-1));

export const filesOf = (listing: Listing) => [...listing.values()].filter((entry) => entry.type === "file");
export const chunksOf = (listing: Listing): Set<string> =>
  new Set(filesOf(listing).flatMap(({ chunks }) => chunks.filter((chunk) => chunk !== hole && chunk !== segmented)));

/** Takes an entry that another node has sent. None can lead out of the volume: its parent is a folder of the listing. */
export function addEntry(listing: Map<string, Entry>, json: string): void {
  const entry = JSON.parse(json) as Entry;
  const { path } = entry;
  const isPlain = /^(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/.test(path) && bytesOf(path).toString("latin1") === path;
  const hasPlace = path === "/" ? entry.type === "folder" : isPlain && listing.get(posix.dirname(path))?.type === "folder";
  const hasTarget = entry.type !== "hardlink" || listing.get(entry.target)?.type === "file";
  if (!hasPlace || !hasTarget || listing.has(path) || listing.size >= entriesMax)
    throw new Error(`a listing cannot have the entry ${JSON.stringify(path)}`);
  listing.set(path, entry);
}

function contentOf(entry: Entry): string {
  if (entry.type === "file") return (entry.segments ?? entry.chunks).join();
  return "target" in entry ? entry.target : "";
}

const isSameEntry = (one: Entry, other: Entry): boolean =>
  one.stamp === other.stamp && contentOf(one) === contentOf(other) && isDeepStrictEqual(one.attributes, other.attributes);

export const isSameListing = (a: Listing, b: Listing): boolean =>
  a.size === b.size &&
  [...a.values()].every((entry) => {
    const other = b.get(entry.path);
    return other === entry || (other !== undefined && isSameEntry(entry, other));
  });
