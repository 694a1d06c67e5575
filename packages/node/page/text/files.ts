/** The formats behind the view of an instance's files: the listing of a folder, and as much of tar as a copy of one file needs. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";

export interface FileLine {
  readonly name: string;
  readonly isFolder: boolean;
  /** Null where the instance has no `stat`. */
  readonly size: number | null;
  readonly changedAt: number | null;
}

export interface Listing {
  readonly path: string;
  /** Folders first. */
  readonly files: readonly FileLine[];
  readonly isCut: boolean;
}

export const filesMax = 1_000;

export const listScript = fillScript(embed(import.meta.url, "./list-folder.sh"), { files_max: filesMax });

export function parseListing(output: string): Listing {
  const [head = "", tail = ""] = output.split("\0\0");
  const [path = "", ...names] = head.split("\0");
  const stats = tail.match(/^\d+ -?\d+$/gm) ?? [];
  const files = names.slice(0, filesMax).map((entry, at): FileLine => {
    // If a file has vanished meanwhile, the lines no longer match the names.
    const [size = null, seconds = NaN] = stats.length === names.length ? stats[at]!.split(" ").map(Number) : [];
    const changedAt = Math.abs(seconds) < 2e11 && seconds > -6e10 ? 1_000 * seconds : null;
    return { name: entry.slice(1), isFolder: entry.startsWith("d"), size, changedAt };
  });
  return { path, files: files.toSorted((a, b) => Number(b.isFolder) - Number(a.isFolder)), isCut: names.length > filesMax };
}

export const joinPath = (folder: string, name: string): string => `${folder.replace(/\/$/, "")}/${name}`;

const block = 512;
const padded = (size: number): number => Math.ceil(size / block) * block;

/** The archive of an upload (docs/internals/cluster/streams.md). `file` has less than 8 GiB. */
export const packFile = (file: Blob, changedAt: number): Blob =>
  new Blob([
    header("item", file.size, changedAt),
    file,
    new Uint8Array(padded(file.size) - file.size),
    header("complete", 0, changedAt),
    new Uint8Array(2 * block),
  ]);

/** Of POSIX's ustar format. */
function header(name: string, size: number, changedAt: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(block);
  const put = (at: number, text: string): void => bytes.set(new TextEncoder().encode(text), at);
  const octal = (number: number, digits: number): string => number.toString(8).padStart(digits, "0");
  put(0, name);
  put(
    100,
    [
      octal(0o644, 7),
      octal(0, 7),
      octal(0, 7),
      octal(size, 11),
      octal(Math.max(0, Math.floor(changedAt / 1_000)), 11),
      `${" ".repeat(8)}0`,
    ].join("\0"),
  );
  put(257, "ustar\u000000");
  put(
    148,
    `${octal(
      bytes.reduce((sum, byte) => sum + byte, 0),
      6,
    )}\0`,
  );
  return bytes;
}

/** The content of a download of one file. Null for the archive of a folder. */
export async function unpackFile(archive: Blob): Promise<Blob | null> {
  for (let at = 0; at + block <= archive.size;) {
    const head = new TextDecoder("latin1").decode(await archive.slice(at, at + block).arrayBuffer());
    const size = Number.parseInt(head.slice(124, 136), 8);
    const type = head[156]!;
    if (!(size >= 0 && at + block + size <= archive.size)) return null;
    if (type === "0" || type === "\0") return archive.slice(at + block, at + block + size);
    // These hold a long name, or more about the entry that follows.
    if (!"LKxg".includes(type)) return null;
    at += block + padded(size);
  }
  return null;
}
