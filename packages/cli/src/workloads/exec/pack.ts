/** For `aether workload cp`: packs a local file or folder into a tar stream, with the entry "item" as its root and a last entry "complete". */
import { createReadStream, lstatSync, readdirSync, readlinkSync, statSync, type Stats } from "node:fs";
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

/** Lists at once, and reads as the archive is consumed. A link is followed only if it is `source` itself. */
export function pack(source: string, tally: Tally): AsyncGenerator<Buffer> {
  const stats = statSync(source);
  if (!stats.isFile() && !stats.isDirectory()) throw new Error(`${source} is no file or folder`);
  const entries = [...walk(byteName(source), "item", stats, tally)];
  tally.total = entries.reduce((sum, { size }) => sum + size, 0);
  return archive(entries, tally);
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

async function* archive(entries: readonly Found[], tally: Tally): AsyncGenerator<Buffer> {
  for (const entry of entries) {
    yield tarHeader(entry);
    const expected = tally.bytes + entry.size;
    for await (const bytes of entry.size === 0 ? [] : createReadStream(entry.path, { end: entry.size - 1 })) {
      tally.bytes += (bytes as Buffer).length;
      yield bytes as Buffer;
    }
    if (tally.bytes !== expected) throw new Error(`${entry.path.toString()} shrank while it was read`);
    if (entry.type !== tarTypes.folder) tally.files += 1;
    yield padding(entry.size);
  }
  yield Buffer.concat([tarHeader({ name: "complete" }), tarEnd]);
}
