/**
 * Works on the parts of a capture (parts.ts). Arguments: `drop`, the first pass and a folder for the waste, with the list of removed paths on
 * the standard input; or `join`, the first pass, the changes and the target.
 * A repository may hold anything, so no link is followed. Names are bytes, held as Latin-1.
 */
import type { Stats } from "node:fs";

const fs = process.getBuiltinModule("node:fs");
const [command, ...paths] = process.argv.slice(1).map((word) => Buffer.from(word).toString("latin1"));

const bytesOf = (path: string): Buffer => Buffer.from(path, "latin1");
const statOf = (path: string): Stats | undefined => fs.lstatSync(bytesOf(path), { throwIfNoEntry: false });
const isFolder = (path: string): boolean => statOf(path)?.isDirectory() === true;
const namesIn = (path: string): readonly string[] => fs.readdirSync(bytesOf(path), "latin1");

try {
  const [first = "", second = "", target = ""] = paths;
  if (command === "drop") drop(first, second);
  else join(first, second, target);
} catch (error) {
  console.error(`Error: ${(error as Error).message}`);
  process.exit(1);
}

function drop(first: string, waste: string): void {
  fs.mkdirSync(bytesOf(waste), 0o700);
  for (const [number, path] of fs.readFileSync(0, "latin1").split("\0").entries()) {
    const names = path.split("/");
    if (names.some((name) => ["", ".", ".."].includes(name))) continue;
    const folders = names.map((_, depth) => [first, ...names.slice(0, depth)].join("/"));
    if (!folders.every(isFolder) || statOf(`${first}/${path}`) === undefined) continue;
    whileWritable(folders.at(-1)!, () => move(`${first}/${path}`, `${waste}/${number}`));
  }
}

function join(first: string, changes: string, target: string): void {
  // A restore of some paths may have nothing of one part.
  if (statOf(changes) === undefined) fs.mkdirSync(bytesOf(changes), { recursive: true, mode: 0o700 });
  if (!isFolder(changes)) throw new Error("the backup's changes are no folder");
  if (isFolder(first)) moveMissing(first, changes);
  if (statOf(target) === undefined) move(changes, target);
  else moveMissing(changes, target);
}

/** The unchanged files move into the changes' folders, which so keep their ACLs and extended attributes. */
function moveMissing(from: string, to: string): void {
  const moveOne = (name: string): void => {
    const source = `${from}/${name}`;
    const target = `${to}/${name}`;
    if (statOf(target) === undefined) move(source, target);
    else if (isFolder(source) && isFolder(target)) moveMissing(source, target);
  };
  whileWritable(from, () => whileWritable(to, () => namesIn(from).forEach(moveOne)));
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
