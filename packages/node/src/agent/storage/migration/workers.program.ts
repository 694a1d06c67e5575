/**
 * The workers that read and write a volume's bytes. Arguments: a worker's name, and its task as JSON.
 * A process of its own keeps the agent's memory flat, and its threads free of storage that hangs. Each ends with its agent.
 */
import type { Hash } from "node:crypto";
import type { BigIntStats } from "node:fs";
import type { Block } from "../../workloads/migration/comparison.ts";

export interface TreeTask {
  readonly root: string;
  /** One line for each file that has settled: the digests of its path and stamp, and of its content. */
  readonly cache: string;
  /**
   * `update` reads the files that the cache does not know as they are, and rewrites it. `all` reads each file. Both print the tree's
   * checksum. `unchanged` reads the files that the cache knows, and fails if one has another content; it is for a tree that is in use.
   */
  readonly read: "update" | "all" | "unchanged";
  /** A file that has changed at or after this time may change again with the same stamp. */
  readonly settledBefore: number;
}

export type Workers = typeof workers;

const workers = { treeDigester, diskCopier, diskDigester, blockDigester, mirrorDigester };

const fs = process.getBuiltinModule("node:fs");
const blockBytes = 2 ** 20;
const parent = process.ppid;
const { createHash, hash } = process.getBuiltinModule("node:crypto");
const block = Buffer.alloc(blockBytes);
const zeros = Buffer.alloc(blockBytes);
const markedBlock = Buffer.alloc(1 + blockBytes).fill("1", 0, 1);
const { O_NOFOLLOW, O_NONBLOCK, O_NOATIME } = fs.constants;
const other = Buffer.alloc(blockBytes);

try {
  workers[process.argv[1] as keyof Workers](JSON.parse(process.argv[2]!));
} catch (error) {
  console.error(`Error: ${(error as Error).message}`);
  process.exit(1);
}

/** The checksum covers names, types, modes, owners, whole seconds of modification, links and contents. Names are bytes, held as Latin-1. */
function treeDigester({ root, cache, read, settledBefore }: TreeTask): void {
  const total = createHash("sha256");
  const known = new Map<string, string>();
  const linked = new Map<string, string>();
  const top = Buffer.from(`${root}/.`).toString("latin1");
  const placeOf = (path: string): Buffer => Buffer.from(top + path, "latin1");
  const statOf = (path: string) => fs.lstatSync(placeOf(path), { bigint: true });
  const keyOf = (path: string, { ino, size, mtimeNs, ctimeNs }: BigIntStats): string =>
    hash("sha256", `${path}\0${ino}\0${size}\0${mtimeNs}\0${ctimeNs}`, "base64");
  const lines = read !== "all" && fs.existsSync(cache) ? fs.readFileSync(cache) : Buffer.alloc(0);
  for (let at = 0; at + 89 <= lines.length; at += 89)
    known.set(lines.toString("latin1", at, at + 44), lines.toString("latin1", at + 44, at + 88));
  const draft = read === "update" ? fs.openSync(`${cache}.${process.pid}`, "w", 0o600) : -1;
  const unwritten: string[] = [];
  const writeDraft = (): void => fs.writeFileSync(draft, unwritten.splice(0).join(""));

  const digestContent = (path: string, stats: BigIntStats): string => {
    if (read === "all") return digestFile(placeOf(path));
    const key = keyOf(path, stats);
    const before = known.get(key);
    if (read === "unchanged") {
      if (before === undefined || digestFile(placeOf(path)) === before || keyOf(path, statOf(path)) !== key) return "";
      throw new Error(`${JSON.stringify(placeOf(path).toString())} has changed without a write`);
    }
    const digest = before ?? digestFile(placeOf(path));
    // Some file systems keep whole seconds.
    const slackMs = stats.ctimeNs % 1_000_000_000n === 0n ? 1_000 : 0;
    if (Number(stats.ctimeMs) + slackMs < settledBefore) unwritten.push(`${key}${digest}\n`);
    if (unwritten.length >= 1_000) writeDraft();
    return digest;
  };
  const describe = (path: string, stats: BigIntStats): unknown => {
    if (stats.isDirectory()) return "";
    const first = linked.size === 0 ? undefined : linked.get(`${stats.dev} ${stats.ino}`);
    if (first !== undefined) return { first };
    if (stats.nlink > 1n) linked.set(`${stats.dev} ${stats.ino}`, path);
    if (stats.isSymbolicLink()) return fs.readlinkSync(placeOf(path), "latin1");
    return stats.isFile() ? [String(stats.size), digestContent(path, stats)] : String(stats.rdev);
  };
  const visit = (path: string): void => {
    try {
      const stats = statOf(path);
      const inode = [
        stats.isSymbolicLink() ? "link" : stats.mode,
        stats.uid,
        stats.gid,
        Math.floor(Number(stats.mtimeNs / 1_000_000n) / 1_000),
      ];
      total.update(JSON.stringify([path, inode.join(), describe(path, stats)]));
      if (stats.isDirectory()) for (const name of fs.readdirSync(placeOf(path), "latin1").toSorted()) visit(`${path}/${name}`);
    } catch (error) {
      // In a tree that is in use, names vanish and change their type.
      if (path === "" || !["ENOENT", "ENOTDIR", "ELOOP", "EINVAL"].includes((error as NodeJS.ErrnoException).code ?? ""))
        throw error;
      total.update(JSON.stringify([path]));
    }
  };

  visit("");
  if (draft !== -1) {
    writeDraft();
    fs.fsyncSync(draft);
    fs.renameSync(`${cache}.${process.pid}`, cache);
  }
  fs.writeSync(1, total.digest("hex"));
}

/** A disk is a file or a device, read in blocks of 1 MiB. Beyond its end it counts as zeros, so a copy may be larger. */
interface DiskTask {
  readonly path: string;
  readonly bytes: number;
}

/**
 * `list` prints each block's SHA-256, or zeros for a block of zeros. `send` reads such a list of the copy, and prints what differs, as pieces
 * with 6 bytes of offset and 4 of length; an empty one ends them. `write` applies those.
 */
function diskCopier({ path, bytes, task }: DiskTask & { readonly task: "list" | "send" | "write" }): void {
  const file = fs.openSync(path, task === "write" ? "r+" : "r");
  const head = Buffer.alloc(10);
  const none = Buffer.alloc(32);
  const pageBytes = 4_096;
  const digestOf = (content: Buffer): Buffer => (content.equals(zeros) ? none : hash("sha256", content, "buffer"));
  const putPiece = (offset: number, piece: Buffer): void => {
    head.writeUInt32BE(piece.length, head.writeUIntBE(offset, 0, 6));
    for (const each of [head, piece]) put(1, each, null);
  };
  const send = (offset: number): void => {
    const theirs = fill(0, other.subarray(0, 32), null);
    const end = Math.min(block.length, bytes - offset);
    fill(file, block, offset);
    if (!theirs.equals(none)) return theirs.equals(digestOf(block)) ? undefined : putPiece(offset, block.subarray(0, end));
    if (block.equals(zeros)) return;
    // The copy has zeros here, so pages of zeros stay holes.
    for (let start = 0, at = 0; start < end; at += pageBytes) {
      if (at < end && block.compare(zeros, 0, pageBytes, at, at + pageBytes) !== 0) continue;
      if (at > start) putPiece(offset + start, block.subarray(start, Math.min(at, end)));
      start = at + pageBytes;
    }
  };
  if (task === "list") return eachBlock(bytes, (offset) => put(1, digestOf(fill(file, block, offset)), null));
  if (task === "send") {
    eachBlock(bytes, send);
    return putPiece(0, Buffer.alloc(0));
  }
  for (let length = fill(0, head, null).readUInt32BE(6); length > 0; length = fill(0, head, null).readUInt32BE(6)) {
    if (length > block.length || head.readUIntBE(0, 6) + length > bytes) throw new Error("a piece lies outside the disk");
    put(file, fill(0, block.subarray(0, length), null), head.readUIntBE(0, 6));
  }
}

/** Prints the disk's checksum. */
function diskDigester({ path, bytes }: DiskTask): void {
  const file = fs.openSync(path, "r");
  const total = createHash("sha256");
  eachBlock(bytes, (offset) => void (fill(file, block, offset).equals(zeros) || total.update(`${offset} `).update(block)));
  fs.writeSync(1, total.digest("hex"));
}

/** Prints the digests of these blocks. */
function blockDigester({ path, blocks }: { readonly path: string; readonly blocks: readonly Block[] }): void {
  const file = fs.openSync(path, "r");
  const digests = blocks.map(({ offset }) => (fill(file, block, offset).equals(zeros) ? "" : hash("sha256", block, "base64")));
  put(1, Buffer.from(JSON.stringify(digests)), null);
}

/** Prints the digests of these blocks of a disk and of its mirror. Each pair is read at once, since the guest goes on writing. */
function mirrorDigester(task: { readonly path: string; readonly copy: string; readonly blocks: readonly Block[] }): void {
  const file = fs.openSync(task.path, "r");
  const copy = fs.openSync(task.copy, "r");
  const digestOf = (content: Buffer): string => (content.equals(zeros) ? "" : hash("sha256", content, "base64"));
  const own = new Array<string>();
  const theirs = new Array<string>();
  for (const { offset } of task.blocks) {
    if (process.ppid !== parent) process.exit(1);
    const isEqual = fill(file, block, offset).equals(fill(copy, other, offset));
    const digest = digestOf(block);
    own.push(digest);
    theirs.push(isEqual ? digest : digestOf(other));
  }
  put(1, Buffer.from(JSON.stringify({ own, theirs })), null);
}

/** A new time of access would have each inode written again. Only root and a file's owner may prevent that. */
function openFile(path: Buffer): number {
  try {
    return fs.openSync(path, O_NOFOLLOW | O_NONBLOCK | O_NOATIME);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EPERM") throw error;
    return fs.openSync(path, O_NOFOLLOW | O_NONBLOCK);
  }
}

/** In base64. It opens no link, and reads nothing but a plain file. Each block counts as "1" and its bytes, or as "0" if all are zero. */
function digestFile(path: Buffer): string {
  const file = openFile(path);
  try {
    if (!fs.fstatSync(file).isFile()) return hash("sha256", "", "base64");
    let content: Hash | undefined;
    for (;;) {
      if (process.ppid !== parent) process.exit(1);
      let bytes = 0;
      for (let more = 1; more > 0 && bytes < blockBytes; bytes += more)
        more = fs.readSync(file, markedBlock, 1 + bytes, blockBytes - bytes, null);
      const counted = markedBlock.compare(zeros, 0, bytes, 1, 1 + bytes) === 0 ? "0" : markedBlock.subarray(0, 1 + bytes);
      // A hash object costs as much as hashing a small file.
      if (bytes < blockBytes) return content?.update(counted).digest("base64") ?? hash("sha256", counted, "base64");
      content = (content ?? createHash("sha256")).update(counted);
    }
  } finally {
    fs.closeSync(file);
  }
}

/** Without an offset it reads a stream, which must not end. */
function fill(from: number, into: Buffer, offset: number | null): Buffer {
  let at = 0;
  for (let more = 1; more > 0 && at < into.length; at += more)
    more = fs.readSync(from, into, at, into.length - at, offset === null ? null : offset + at);
  if (at < into.length && offset === null) throw new Error("the connection broke off");
  return into.fill(0, at);
}

function put(to: number, bytes: Buffer, offset: number | null): void {
  for (let at = 0; at < bytes.length;) at += fs.writeSync(to, bytes, at, bytes.length - at, offset === null ? null : offset + at);
}

/** Tells the offset that it has reached on descriptor 3. */
function eachBlock(bytes: number, use: (offset: number) => void): void {
  for (let offset = 0; offset < bytes; offset += blockBytes) {
    if (process.ppid !== parent) process.exit(1);
    use(offset);
    if (offset % (4 * blockBytes) === 0) fs.writeSync(3, `${offset}\n`);
  }
}
