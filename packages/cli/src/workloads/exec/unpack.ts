/** Un the archive that a workload sent for `aether workload cp`. It is untrusted: entries must stay below the target, and no link is followed. */
import {
  closeSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import type { Tally } from "./pack.ts";
import { BadArchive, byteName, nameBytes, readTar, tarTypes } from "@aether/node/internal/host/tar";

/** The first entry becomes `root`, which must not exist. Every other entry must lie in a folder that this archive has created. */
export async function unpack(archive: AsyncIterable<Buffer>, root: string, tally: Tally): Promise<void> {
  const made = new Map<string, string>();
  const pathOf = (name: string): Buffer => nameBytes(byteName(root) + name.slice(1));
  for await (const { type, mode, link, body, ...entry } of readTar(archive)) {
    const name = made.size === 0 ? "." : entry.name.replace(/\/$/, "");
    const [, parent = "", last = ""] = /^(.*)\/(.*)$/s.exec(name) ?? [];
    const isPlain = !["", ".", ".."].includes(last) && !(process.platform === "win32" && /[\\:]/.test(last));
    const isInside =
      made.size === 0 ? type === tarTypes.file || type === tarTypes.folder : isPlain && made.get(parent) === tarTypes.folder;
    if (!isInside || (type === tarTypes.hardLink && made.get(link) !== tarTypes.file))
      throw new BadArchive(`${nameBytes(entry.name).toString()} leads outside the target`);
    const path = pathOf(name);
    if (type === tarTypes.folder) mkdirSync(path, (mode & 0o777) | 0o700);
    else if (type === tarTypes.symlink) symlinkSync(nameBytes(link), path);
    else if (type === tarTypes.hardLink) linkSync(pathOf(link), path);
    else if (type === tarTypes.file) {
      if (name === ".") tally.total = entry.size;
      await fill(openSync(path, "wx", mode & 0o777), body, tally);
      utimesSync(path, entry.mtimeS, entry.mtimeS);
    } else {
      tally.skipped.push(nameBytes(name).toString());
      continue;
    }
    made.set(name, type);
    if (type !== tarTypes.folder) tally.files += 1;
  }
  if (made.size === 0) throw new BadArchive("it is empty");
}

async function fill(file: number, body: AsyncIterable<Buffer>, tally: Tally): Promise<void> {
  try {
    for await (const bytes of body) {
      writeFileSync(file, bytes);
      tally.bytes += bytes.length;
    }
  } finally {
    closeSync(file);
  }
}

/** Renames, and merges folders. */
export function moveInto(from: Buffer, to: Buffer): void {
  const there = lstatSync(to, { throwIfNoEntry: false });
  if (there !== undefined && there.isDirectory() !== lstatSync(from).isDirectory())
    throw new Error(`${to.toString()} exists, and is ${there.isDirectory() ? "a" : "no"} folder`);
  if (there?.isDirectory() !== true) return renameSync(from, to);
  for (const name of readdirSync(from, "latin1"))
    moveInto(Buffer.concat([from, nameBytes(`/${name}`)]), Buffer.concat([to, nameBytes(`/${name}`)]));
}
