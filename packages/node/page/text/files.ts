/** The formats behind the view of an instance's files: the listing of a folder, and as much of tar as a copy of one file needs. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { endOfArchive, packedHeaders, paddingAfter } from "@aether/core/internal/workloads/spec/packed-headers";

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

/** The archive of an upload: the file as "item", and then "complete", by which the receiver knows that nothing was cut off. */
export function packFile(file: Blob, changedAt: number): Blob {
  const fields = { type: "file", mode: 0o644, target: "", changedAtS: Math.max(0, Math.floor(changedAt / 1_000)) } as const;
  return new Blob([
    ...packedHeaders({ ...fields, path: "item", bytes: file.size }),
    file,
    paddingAfter(file.size),
    ...packedHeaders({ ...fields, path: "complete", bytes: 0 }),
    endOfArchive,
  ]);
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
    at += block + size + paddingAfter(size).length;
  }
  return null;
}
