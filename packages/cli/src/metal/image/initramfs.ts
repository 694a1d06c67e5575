/** Archives in the "newc" form of cpio, under zstd. Linux unpacks several that follow each other (its buffer-format.rst). */
import { posix } from "node:path";
import { promisify } from "node:util";
import { constants, zstdCompress } from "node:zlib";
import { blockBytes, blocksIn } from "@aether/core/internal/metal/system-artifact/manifest";

export type Entry = { readonly bytes: Buffer | string; readonly executable?: boolean } | { readonly link: string } | "folder";
/** By path, without a leading slash. The folders above an entry are made by themselves. */
export type Entries = Readonly<Record<string, Entry>>;

export const zstdOptions = {
  chunkSize: 1 << 20,
  params: { [constants.ZSTD_c_compressionLevel]: 3, [constants.ZSTD_c_checksumFlag]: 1 },
};

export const packInitramfs = (entries: Entries): Promise<Buffer> => promisify(zstdCompress)(cpio(entries), zstdOptions);

const ownArchiveBytesMin = 2 ** 18;

/**
 * One archive for the drivers, one for each large file and one for the rest, each filling whole blocks. An update of one library then
 * leaves the other blocks as they are, and a rollout need not download those. Linux skips zeros between archives.
 */
export async function packInitramfsInPieces(entries: Entries): Promise<Buffer> {
  const groups = Map.groupBy(Object.entries(entries), ([path, entry]) => {
    if (/^lib\/(?:modules|firmware)\//.test(path)) return "lib/modules";
    return encodeEntry(entry)[1].length >= ownArchiveBytesMin ? path : "";
  });
  const pieces = await Promise.all([...groups.values()].map((group) => packInitramfs(Object.fromEntries(group))));
  return Buffer.concat(pieces.map((piece) => Buffer.concat([piece], blocksIn(piece.length) * blockBytes)));
}

function cpio(entries: Entries): Buffer {
  const all = new Map(Object.entries(entries));
  for (const path of all.keys()) if (path.includes("/") && !all.has(posix.dirname(path))) all.set(posix.dirname(path), "folder");
  const records = [...all]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([path, entry], at) => record(path, at + 1, ...encodeEntry(entry)));
  return Buffer.concat([...records, ...record("TRAILER!!!", 0, 0, "")]);
}

function encodeEntry(entry: Entry): readonly [mode: number, content: Buffer | string] {
  if (entry === "folder") return [0o4_0755, ""];
  return "link" in entry ? [0o12_0777, entry.link] : [entry.executable === true ? 0o10_0755 : 0o10_0644, entry.bytes];
}

function record(path: string, inode: number, mode: number, content: Buffer | string): readonly Buffer[] {
  const name = Buffer.from(`${path}\0`);
  const bytes = typeof content === "string" ? Buffer.from(content) : content;
  // inode, mode, user, group, links, time, size, four device numbers, the name's size, checksum
  const fields = [inode, mode, 0, 0, 1, 0, bytes.length, 0, 0, 0, 0, name.length, 0];
  const header = Buffer.from(`070701${fields.map((field) => field.toString(16).padStart(8, "0")).join("")}`);
  return [header, name, padding(header.length + name.length), bytes, padding(bytes.length)];
}

const padding = (length: number): Buffer => Buffer.alloc(-length & 3);
