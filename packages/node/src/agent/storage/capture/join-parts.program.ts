/**
 * Joins the parts of a capture. Arguments: the first pass, the changes, the list of removed paths, and the target.
 * The unchanged files move into the changes' folders, which so keep their ACLs and extended attributes. A repository may hold anything, so
 * no link is followed, and the list is only looked up. Names are bytes, held as Latin-1.
 */
import type { Stats } from "node:fs";

const fs = process.getBuiltinModule("node:fs");
const [first = "", changes = "", list = "", target = ""] = process.argv
  .slice(1)
  .map((path) => Buffer.from(path).toString("latin1"));

const bytesOf = (path: string): Buffer => Buffer.from(path, "latin1");
const statOf = (path: string): Stats | undefined => fs.lstatSync(bytesOf(path), { throwIfNoEntry: false });
const isFolder = (path: string): boolean => statOf(path)?.isDirectory() === true;
const namesIn = (path: string): readonly string[] => fs.readdirSync(bytesOf(path), "latin1");

try {
  if (statOf(list)?.isFile() !== true) throw new Error("the backup's changes have no list of removed files");
  // A restore of some paths may have nothing of one part.
  if (statOf(changes) === undefined) fs.mkdirSync(bytesOf(changes), 0o700);
  if (!isFolder(changes)) throw new Error("the backup's changes are no folder");
  if (isFolder(first)) keepUnchanged("", new Set(fs.readFileSync(bytesOf(list), "latin1").split("\0")));
  if (statOf(target) === undefined) move(changes, target);
  else whileWritable(changes, () => namesIn(changes).forEach((name) => move(`${changes}/${name}`, `${target}/${name}`)));
} catch (error) {
  console.error(`Error: ${(error as Error).message}`);
  process.exit(1);
}

/** `folder` is "" or ends with a slash. It is a folder in both parts. */
function keepUnchanged(folder: string, removed: ReadonlySet<string>): void {
  const from = `${first}/${folder}`;
  const to = `${changes}/${folder}`;
  const keep = (name: string): void => {
    if (removed.has(folder + name)) return;
    if (statOf(to + name) === undefined) move(from + name, to + name);
    else if (isFolder(from + name) && isFolder(to + name)) keepUnchanged(`${folder}${name}/`, removed);
  };
  whileWritable(from, () => whileWritable(to, () => namesIn(from).forEach(keep)));
}

/** An agent that is not root needs the right to write to a folder that it moves. */
function move(from: string, to: string): void {
  const stats = statOf(from);
  const isReadOnly = stats?.isDirectory() === true && (stats.mode & 0o200) === 0;
  if (isReadOnly) fs.chmodSync(bytesOf(from), stats.mode | 0o200);
  fs.renameSync(bytesOf(from), bytesOf(to));
  if (isReadOnly) fs.chmodSync(bytesOf(to), stats.mode);
}

/** The folder has its mode and times again afterwards. */
function whileWritable(folder: string, work: () => void): void {
  const { mode, atimeMs, mtimeMs } = fs.lstatSync(bytesOf(folder));
  const isClosed = (mode & 0o700) !== 0o700;
  if (isClosed) fs.chmodSync(bytesOf(folder), mode | 0o700);
  work();
  if (isClosed) fs.chmodSync(bytesOf(folder), mode);
  fs.utimesSync(bytesOf(folder), atimeMs / 1_000, mtimeMs / 1_000);
}
