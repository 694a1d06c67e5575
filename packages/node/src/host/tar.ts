/** Tar archives as streams: ustar with GNU's long names and sizes, and pax for reading. Names are bytes, kept as latin1, so any name survives. */
export interface TarEntry {
  readonly name: string;
  readonly type: string;
  readonly mode: number;
  readonly size: number;
  readonly mtimeS: number;
  readonly link: string;
  /** Those of its pax header, by their keys. */
  readonly records?: Readonly<Record<string, string>>;
}

export const tarTypes = { file: "0", hardLink: "1", symlink: "2", folder: "5" } as const;
const block = 512;
const extensionBytesMax = 1024 * 1024;

export const nameBytes = (name: string): Buffer => Buffer.from(name, "latin1");
export const byteName = (path: string): string => Buffer.from(path).toString("latin1");
export const padding = (size: number): Buffer => Buffer.alloc((block - (size % block)) % block);
export const tarEnd = Buffer.alloc(2 * block);

export class BadArchive extends Error {}

/** The sum of the header's bytes, in which the checksum field itself (148 to 155) counts as spaces. */
const checksum = (header: Buffer): number => header.reduce((sum, byte, at) => sum + (at >= 148 && at < 156 ? 32 : byte), 0);

/**
 * The offsets in a header are: name 0, mode 100, user 108, group 116, size 124, time 136, checksum 148, type 156, link 157, magic 257.
 * A name or link that does not fit goes before it, in an entry of its own.
 */
export function tarHeader({
  name = "",
  type = tarTypes.file,
  mode = 0o600,
  size = 0,
  mtimeS = 0,
  link = "",
}: Partial<TarEntry>): Buffer {
  const header = Buffer.alloc(block);
  const octal = (value: number, at: number, digits: number) => header.write(value.toString(8).padStart(digits, "0"), at);
  header.write(name, 0, 100, "latin1");
  octal(mode, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  // A size that does not fit in 11 octal digits is written as GNU does: the byte 0x80, and then the number in binary.
  if (size < 8 ** 11) octal(size, 124, 11);
  else header.fill(0x80, 124, 125).writeUIntBE(size, 130, 6);
  octal(Math.min(Math.max(mtimeS, 1), 8 ** 11 - 1), 136, 11);
  header.write(type + link, 156, 101, "latin1");
  header.write("ustar  ", 257);
  octal(checksum(header), 148, 7);
  return Buffer.concat([...longName("K", link), ...longName("L", name), header]);
}

const longName = (type: string, name: string): Buffer[] =>
  name.length < 100
    ? []
    : [tarHeader({ name: "././@LongLink", type, size: name.length + 1 }), nameBytes(`${name}\0`), padding(name.length + 1)];

/** Each `body` is valid until the next entry is asked for. */
export async function* readTar(
  source: AsyncIterable<Buffer>,
): AsyncGenerator<TarEntry & { readonly body: AsyncIterable<Buffer> }> {
  const chunks = source[Symbol.asyncIterator]();
  let rest: Buffer = Buffer.alloc(0);
  let offset = 0;
  async function* upTo(end: number): AsyncGenerator<Buffer> {
    while (offset < end) {
      const next = rest.length > 0 ? { done: false, value: rest } : await chunks.next();
      if (next.done === true) throw new BadArchive("it ends too early");
      const piece = next.value.subarray(0, end - offset);
      rest = next.value.subarray(piece.length);
      offset = offset + piece.length;
      yield piece;
    }
  }
  const take = async (bytes: number): Promise<Buffer> => {
    if (bytes > extensionBytesMax) throw new BadArchive("an entry that is no file is too large");
    return Buffer.concat(await Array.fromAsync(upTo(offset + bytes)));
  };
  let extension: Partial<TarEntry> = {};
  for (let header = await take(block); header.some(Boolean); header = await take(block)) {
    const entry = { ...parseHeader(header), ...extension };
    if (!Number.isSafeInteger(entry.size) || entry.size < 0) throw new BadArchive("a size is invalid");
    const end = offset + entry.size;
    // L and K are GNU's long name and long link, x and g are pax headers. They amend the next entry.
    if ("LKxg".includes(entry.type)) Object.assign(extension, parseExtension(entry.type, await take(entry.size)));
    else {
      yield { ...entry, body: upTo(end) };
      extension = {};
    }
    // Skips what the caller has not read of the body, and the padding.
    await take(end - offset + padding(end).length);
  }
  // The source is read to its end, so that an error of its own is not missed.
  while ((await chunks.next()).done !== true);
}

const decodeField = (bytes: Buffer): string => bytes.toString("latin1").split("\0", 1)[0] ?? "";

export function parseHeader(header: Buffer): TarEntry {
  const text = (at: number, width: number): string => decodeField(header.subarray(at, at + width));
  const number = (at: number, width: number): number =>
    header[at] === 0x80 ? header.readUIntBE(at + width - 6, 6) : Number.parseInt(text(at, width), 8) || 0;
  if (number(148, 8) !== checksum(header)) throw new BadArchive("a header's checksum is wrong");
  // Only POSIX headers have a name prefix. GNU's magic is "ustar" with spaces, and they use those bytes otherwise.
  const prefix = text(257, 6) === "ustar" ? text(345, 155) : "";
  const name = prefix === "" ? text(0, 100) : `${prefix}/${text(0, 100)}`;
  return {
    name,
    type: text(156, 1) || tarTypes.file,
    mode: number(100, 8),
    size: number(124, 12),
    mtimeS: number(136, 12),
    link: text(157, 100),
  };
}

/** A pax record is "LENGTH KEY=VALUE\n". */
function parseExtension(type: string, body: Buffer): Partial<TarEntry> {
  if (type === "L") return { name: decodeField(body) };
  if (type === "K") return { link: decodeField(body) };
  const found: { name?: string; link?: string; size?: number } = {};
  const byKey: Record<string, string> = {};
  for (let records = body.toString("latin1"); records !== "";) {
    const length = Number.parseInt(records, 10);
    const [, key, value] = /^\d+ ([^=]+)=(.*)\n$/s.exec(records.slice(0, length)) ?? [];
    if (key === undefined || value === undefined) throw new BadArchive("a pax record is invalid");
    byKey[key] = value;
    if (key === "path") found.name = value;
    if (key === "linkpath") found.link = value;
    if (key === "size") found.size = Number(value);
    records = records.slice(length);
  }
  return { ...found, records: byKey };
}
