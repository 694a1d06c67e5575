/** For `aether workload cp`: packs a local file or folder into a tar stream, with the entry "item" as its root and a last entry "complete". */
import { closeSync, lstatSync, openSync, readdirSync, readlinkSync, readSync, statSync, type Stats } from "node:fs";
import { byteName, nameBytes, padding, tarEnd, tarHeader, tarTypes, type TarEntry } from "@aether/node/internal/host/tar";

/** What a copy has done so far. */
export interface Tally {
  files: number;
  bytes: number;
  /** Of all files, where that is known. */
  total?: number;
  /** Devices, sockets and pipes. */
  readonly skipped: string[];
}

type Found = TarEntry & { readonly path: Buffer };

/** Each piece of the archive costs a message on every hop, so many small files share one. */
const pieceBytes = 256 * 1024;

/** Lists at once, and reads as the archive is consumed. A link is followed only if it is `source` itself. */
export function pack(source: string, tally: Tally): Generator<Buffer> {
  const stats = statSync(source);
  if (!stats.isFile() && !stats.isDirectory()) throw new Error(`${source} is no file or folder`);
  const entries = [...walk(byteName(source), "item", stats, tally)];
  tally.total = entries.reduce((sum, { size }) => sum + size, 0);
  return gather(archive(entries, tally));
}

function* walk(at: string, name: string, stats: Stats, tally: Tally): Generator<Found> {
  const path = nameBytes(at);
  const entry = { path, name, mode: stats.mode & 0o777, mtimeS: Math.floor(stats.mtimeMs / 1000), size: 0, link: "" };
  if (stats.isFile()) yield { ...entry, type: tarTypes.file, size: stats.size };
  else if (stats.isSymbolicLink()) yield { ...entry, type: tarTypes.symlink, link: readlinkSync(path, "latin1") };
  else if (stats.isDirectory()) {
    yield { ...entry, type: tarTypes.folder, mode: entry.mode | 0o700 };
    for (const child of readdirSync(path, "latin1"))
      yield* walk(`${at}/${child}`, `${name}/${child}`, lstatSync(nameBytes(`${at}/${child}`)), tally);
  } else tally.skipped.push(path.toString());
}

function* archive(entries: readonly Found[], tally: Tally): Generator<Buffer> {
  for (const entry of entries) {
    yield tarHeader(entry);
    if (entry.size > 0) yield* readBody(entry, tally);
    if (entry.type !== tarTypes.folder) tally.files += 1;
    yield padding(entry.size);
  }
  yield tarHeader({ name: "complete" });
  yield tarEnd;
}

/** Reads as many bytes as the header has announced. The calls block, because a stream for each small file costs ten times as much. */
function* readBody({ path, size }: Found, tally: Tally): Generator<Buffer> {
  const file = openSync(path, "r");
  try {
    for (let left = size; left > 0;) {
      const bytes = Buffer.allocUnsafe(Math.min(left, pieceBytes));
      const read = readSync(file, bytes);
      if (read === 0) throw new Error(`${path.toString()} shrank while it was read`);
      left -= read;
      tally.bytes += read;
      yield bytes.subarray(0, read);
    }
  } finally {
    closeSync(file);
  }
}

function* gather(parts: Iterable<Buffer>): Generator<Buffer> {
  let gathered: Buffer[] = [];
  let bytes = 0;
  for (const part of parts) {
    gathered.push(part);
    bytes += part.length;
    if (bytes < pieceBytes) continue;
    yield Buffer.concat(gathered);
    gathered = [];
    bytes = 0;
  }
  yield Buffer.concat(gathered);
}
