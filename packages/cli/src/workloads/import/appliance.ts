/** The files that belong to an exported machine: the members of an OVA, or the files in the description's folder. */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { join, posix, sep } from "node:path";
import { Readable, type Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { extract } from "tar-stream";
import { cannotImport } from "./machine.ts";

/** A range of bytes. QEMU reads a disk where it lies in an OVA, so nothing is unpacked. */
export interface Part {
  readonly name: string;
  readonly path: string;
  readonly offset: number;
  readonly size: number;
}

/** Null: there is no such file. Throws for a name that leads outside. */
export type FindPart = (name: string) => Promise<Part | null>;

export const streamPart = ({ path, offset, size }: Part): Readable =>
  size === 0 ? Readable.from([]) : createReadStream(path, { start: offset, end: offset + size - 1, highWaterMark: 2 ** 20 });

export const readPart = (part: Part, bytes: number): Promise<Buffer> =>
  buffer(streamPart({ ...part, size: Math.min(bytes, part.size) }));

export const wholeFile = async (path: string, name: string): Promise<Part> => ({
  name,
  path,
  offset: 0,
  size: (await stat(path)).size,
});

const outside = (name: string) =>
  cannotImport(
    `the machine names ${name}, which is outside its own files`,
    "put all its files into one folder, and name them plainly",
  );

/** The spellings under which a name is looked for. OVF wants a URL's escapes, and some exporters write none. */
function listSpellings(name: string): readonly string[] {
  const decoded = name.replaceAll(/(?:%[\da-f]{2})+/gi, (escapes) => Buffer.from(escapes.replaceAll("%", ""), "hex").toString());
  // An export is a stranger's file. If it could name any file of this computer, that file would end up in the guest's disk.
  if (/^[a-z][\w+.-]*:|^\/|\\|\0|(?:^|\/)\.\.(?:\/|$)/i.test(decoded)) throw outside(name);
  return [name, decoded, decoded.normalize("NFC"), decoded.normalize("NFD")].map((each) => posix.normalize(each));
}

export const inFolder =
  (folder: string): FindPart =>
  async (name) => {
    for (const spelling of listSpellings(name)) {
      const path = await realpath(join(folder, spelling)).catch(() => null);
      if (path === null) continue;
      if (!path.startsWith(join(await realpath(folder), sep)) || !(await stat(path)).isFile()) throw outside(name);
      return wholeFile(path, name);
    }
    return null;
  };

const membersMax = 10_000;

/** Lists the regular files of an OVA, which is a tar archive. */
export async function listArchive(path: string): Promise<ReadonlyMap<string, Part>> {
  const members = new Map<string, Part>();
  const archive = extract();
  const collect = async (): Promise<void> => {
    for await (const entry of archive) {
      const { name, type, size, byteOffset } = entry.header as typeof entry.header & { readonly byteOffset: number };
      if (type === "file") members.set(posix.normalize(name), { name, path, offset: byteOffset, size });
      if (members.size > membersMax) throw new Error(`it has over ${membersMax} files`);
      entry.resume();
    }
  };
  try {
    await Promise.all([pipeline(createReadStream(path, { highWaterMark: 2 ** 20 }), archive as unknown as Writable), collect()]);
  } catch (error) {
    throw cannotImport(`${path} is cut short, or is no OVA: ${errorText(error)}`, "copy or export it again");
  }
  return members;
}

export const inArchive =
  (members: ReadonlyMap<string, Part>): FindPart =>
  async (name) =>
    listSpellings(name).flatMap((spelling) => members.get(spelling) ?? [])[0] ?? null;

/** Checks the lines "SHA256(NAME)= DIGEST" of an OVF manifest. Returns how many files were checked. */
export async function verifyManifest(manifest: string, find: FindPart): Promise<number> {
  let checked = 0;
  for (const line of new Set(manifest.split("\n").filter((each) => each.trim() !== ""))) {
    const [, bits, name = "", digest = ""] = /^SHA2?-?(1|256|512) ?\((.+)\) ?= ?([\da-f]+)$/i.exec(line.trim()) ?? [];
    if (bits === undefined) throw cannotImport(`the manifest has a line that cannot be read: ${line.slice(0, 100)}`);
    // A missing file is reported where it is needed. The manifest also lists a chunked file as a whole.
    const part = await find(name);
    if (part === null) continue;
    const hash = createHash(`sha${bits}`);
    for await (const chunk of streamPart(part)) hash.update(chunk as Buffer);
    if (hash.digest("hex") !== digest.toLowerCase())
      throw cannotImport(
        `${name} differs from its digest in the manifest`,
        "copy it again. If you have edited it, delete the .mf file",
      );
    checked += 1;
  }
  return checked;
}
