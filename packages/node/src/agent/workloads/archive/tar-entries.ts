/**
 * The entries of a user's tar: ustar, GNU and pax, with names in UTF-8. Unlike host/tar.ts it reads on after the blocks of zeros that end an
 * archive. It judges no entry; the guard does.
 */
import type { ArchiveEntry, Entry } from "./entries.ts";

/** By pax's keys. GNU's long names count as `path` and `linkpath`, and all keys of a sparse file as `sparse`. */
type Extension = Readonly<Record<string, string>>;

const blockBytes = 512;
const extensionBytesMax = 4 * 2 ** 20;
const zeroBlock = Buffer.alloc(blockBytes);
const types: Readonly<Record<string, Entry["type"]>> = {
  "": "file",
  0: "file",
  7: "file",
  1: "hard link",
  2: "link",
  5: "folder",
};
/** Entries of these types amend later ones: GNU's long path, by its old flag too, and long link; pax for the next entry, and for all. */
const extensionFlags = new Set(["L", "N", "K", "x", "g"]);

/** Without `needsEnd`, an archive that was cut between two entries counts as whole. */
export async function* tarEntries(chunks: AsyncIterable<Buffer>, { needsEnd = false } = {}): AsyncGenerator<ArchiveEntry> {
  const input = new Input(chunks[Symbol.asyncIterator]());
  let forAll: Extension = {};
  let longNames: Record<string, string> = {};
  let pax: Extension = {};
  let isEnded = false;
  while (await input.hasMore()) {
    const header = await input.take(blockBytes);
    isEnded = header.equals(zeroBlock);
    if (isEnded) continue;
    checkHeader(header);
    const flag = textAt(header, 156, 1);
    let end = input.offset;
    if (extensionFlags.has(flag)) {
      const bytes = checkSize(numberAt(header, 124, 12));
      if (bytes > extensionBytesMax) throw new Error("an extended header is too large");
      const body = await input.take(bytes);
      end += bytes;
      if (flag === "g") forAll = parsePax(body);
      else if (flag === "x") pax = { ...forAll, ...parsePax(body) };
      else longNames[flag === "K" ? "linkpath" : "path"] = textAt(body, 0, bytes);
    } else {
      const { path, type, mode, bytes, target } = parseEntry(header, flag, { ...longNames, ...pax });
      longNames = {};
      pax = {};
      // Some programs give a folder a size, but no content.
      if (type !== "folder") end += bytes;
      yield { path, type, mode, bytes, target, content: async () => input.upTo(end) };
    }
    await input.skipTo(Math.ceil(end / blockBytes) * blockBytes);
  }
  if (needsEnd && !isEnded) throw new Error("it ends too early");
}

function checkHeader(header: Buffer): void {
  // The checksum counts its own eight bytes as spaces.
  let checksum = 8 * 32;
  for (let at = 0; at < blockBytes; at++) if (at < 148 || at >= 156) checksum += header[at] ?? 0;
  if (checksum !== numberAt(header, 148, 8)) throw new Error("a header's checksum is wrong");
  if (header.toString("latin1", 257, 262) !== "ustar") throw new Error("a header has an unknown format");
}

function checkSize(bytes: number): number {
  if (!Number.isSafeInteger(bytes) || bytes < 0) throw new Error("a size is invalid");
  return bytes;
}

function parseEntry(header: Buffer, flag: string, extension: Extension): Entry {
  // Only POSIX headers have a prefix. GNU's magic ends with a space, and they use those bytes otherwise.
  const prefix = header[262] === 0 ? textAt(header, 345, 155) : "";
  const name = prefix === "" ? textAt(header, 0, 100) : `${prefix}/${textAt(header, 0, 100)}`;
  const path = extension["path"] || name;
  const target = extension["linkpath"] || textAt(header, 157, 100);
  if (path.includes("\0") || target.includes("\0")) throw new Error("a name has a zero byte");
  const bytes = checkSize(extension["size"] ? Number.parseInt(extension["size"], 10) : numberAt(header, 124, 12));
  // The content of a sparse file is a map of its holes.
  const isSparse = extension["sparse"] !== undefined;
  // Old programs mark a folder only by its slash.
  const type = types[flag] === "file" && bytes === 0 && path.endsWith("/") ? "folder" : types[flag];
  return { path, type: isSparse || type === undefined ? "special file" : type, mode: numberAt(header, 100, 8), bytes, target };
}

/** A record is "LENGTH KEY=VALUE\n". What follows the last valid one is padding. */
function parsePax(body: Buffer): Extension {
  const found: Record<string, string> = {};
  for (let start = 0; start < body.length;) {
    const length = Number.parseInt(body.toString("latin1", start, start + 10), 10);
    const [, key, value = ""] =
      (length > 0 && /^\d+ ([^=]*)=(.*)$/s.exec(body.toString("utf8", start, start + length - 1))) || [];
    if (key === undefined) break;
    // Other keys mean nothing here, and keeping a great many of them would slow each later entry.
    if (["path", "linkpath", "size"].includes(key)) found[key] = value;
    if (key.startsWith("GNU.sparse.")) found["sparse"] = "yes";
    start += length;
  }
  return found;
}

function textAt(bytes: Buffer, offset: number, width: number): string {
  let end = offset;
  while (end < offset + width && bytes[end] !== 0) end++;
  return end === offset ? "" : bytes.toString("utf8", offset, end);
}

/** In octal, or in binary after the byte 0x80. NaN if it is neither. */
function numberAt(header: Buffer, offset: number, width: number): number {
  if (header[offset] === 0x80) return header.subarray(offset + 1, offset + width).reduce((value, byte) => 256 * value + byte, 0);
  const digits = header.toString("latin1", offset, offset + width).replace(/^[ \0]+/, "");
  return digits === "" ? 0 : Number.parseInt(digits, 8);
}

/** A stream of chunks, read by offsets. It keeps no chunk that it has passed. */
class Input {
  offset = 0;
  readonly #chunks: AsyncIterator<Buffer>;
  #chunk: Buffer = Buffer.alloc(0);
  #chunkOffset = 0;

  constructor(chunks: AsyncIterator<Buffer>) {
    this.#chunks = chunks;
  }

  async hasMore(): Promise<boolean> {
    while (this.#bytesAtHand === 0) {
      const next = await this.#chunks.next();
      if (next.done === true) return false;
      this.#chunk = next.value;
      this.#chunkOffset = this.offset;
    }
    return true;
  }

  async *upTo(end: number): AsyncGenerator<Buffer> {
    while (this.offset < end) {
      if (this.#bytesAtHand === 0 && !(await this.hasMore())) throw new Error("it ends too early");
      yield this.#cut(Math.min(end - this.offset, this.#bytesAtHand));
    }
  }

  async take(bytes: number): Promise<Buffer> {
    if (bytes <= this.#bytesAtHand) return this.#cut(bytes);
    return Buffer.concat(await Array.fromAsync(this.upTo(this.offset + bytes)));
  }

  async skipTo(end: number): Promise<void> {
    while (end - this.offset > this.#bytesAtHand) {
      this.offset += this.#bytesAtHand;
      if (!(await this.hasMore())) throw new Error("it ends too early");
    }
    this.offset = end;
  }

  get #bytesAtHand(): number {
    return this.#chunkOffset + this.#chunk.length - this.offset;
  }

  #cut(bytes: number): Buffer {
    const start = this.offset - this.#chunkOffset;
    this.offset += bytes;
    return this.#chunk.subarray(start, start + bytes);
  }
}
