/**
 * The files of one commit, read from git's objects. There is no checkout: so no attribute or filter runs, no link is followed, and no path
 * can name a file of the member.
 */
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { mkdir, open, symlink } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import { buffer } from "node:stream/consumers";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { EntryGuard, UnfitArchive } from "../../agent/workloads/archive/entries.ts";
import { InputFault } from "../../base/process/input-fault.ts";
import { endGit, GitFault, runGit, startGit, type GitCall } from "./run-git.ts";

export interface TreeEntry {
  /** From the top of the repository, which is "". */
  readonly path: string;
  readonly type: "file" | "folder" | "link" | "submodule";
  readonly id: string;
  readonly bytes: number;
  readonly isExecutable: boolean;
}

/** About 150,000 entries. */
const listingBytesMax = 16 * 2 ** 20;
/** As in Linux. */
const pathCharsMax = 4_096;
/** Of one artifact. */
const exportLimits = { bytes: 512 * 2 ** 20, entries: 50_000, pathBytes: 1_024 };
const types: Readonly<Record<string, TreeEntry["type"]>> = { "040000": "folder", "120000": "link", "160000": "submodule" };
const lfsPointer = "version https://git-lfs.github.com/spec/";
const gitCryptHeader = "\0GITCRYPT\0";

export class CommitTree {
  readonly #children: ReadonlyMap<string, readonly TreeEntry[]>;
  readonly #entries: ReadonlyMap<string, TreeEntry>;
  readonly #call: GitCall;
  #batch: { readonly child: ChildProcessWithoutNullStreams; readonly chunks: AsyncIterator<Buffer> } | undefined;
  #rest: Buffer = Buffer.alloc(0);

  /** Close it after use. */
  static async open(commit: string, call: GitCall): Promise<CommitTree> {
    const listing = await runGit(["ls-tree", "-r", "-t", "-l", "-z", commit], { ...call, bytesMax: listingBytesMax });
    const entries = Array.from(
      String(listing).matchAll(/(\d+) \w+ (\w+) +(\S+)\t([^\0]*)\0/g),
      ([, mode = "", id = "", size, path = ""]): TreeEntry => {
        return { path, type: types[mode] ?? "file", id, bytes: Number(size) || 0, isExecutable: mode === "100755" };
      },
    );
    return new CommitTree(commit, entries, call);
  }

  private constructor(commit: string, entries: readonly TreeEntry[], call: GitCall) {
    const top: TreeEntry = { path: "", type: "folder", id: commit, bytes: 0, isExecutable: false };
    this.#entries = new Map([...entries, top].map((entry) => [entry.path, entry]));
    this.#children = Map.groupBy(
      entries.filter(({ path }) => path !== ""),
      ({ path }) => path.slice(0, Math.max(0, path.lastIndexOf("/"))),
    );
    this.#call = call;
  }

  childrenOf = ({ path }: TreeEntry): readonly TreeEntry[] => this.#children.get(path) ?? [];

  /** The file or folder that `written` names beside the file `from`, or why there is none. */
  find(written: string, from = ""): TreeEntry | { readonly cause: string; readonly isMissing?: true } {
    // The search for links below takes time by the square of the length.
    if (written.length > pathCharsMax) return { cause: `its path has more than ${pathCharsMax} characters` };
    const path = posix.join(posix.dirname(from), written).replace(/\/$/, "").replace(/^\.$/, "");
    if (/^[/~]/.test(written) || /^\.\.(?:\/|$)/.test(path)) return { cause: "it lies outside of the repository" };
    const parts = path.split("/");
    for (const above of parts.map((_, at) => parts.slice(0, at + 1).join("/"))) {
      const type = this.#entries.get(above)?.type;
      if (type === "link") return { cause: `${above} is a symbolic link, which is not followed` };
      if (type === "submodule") return { cause: `${above} is a submodule, which is not fetched` };
    }
    return this.#entries.get(path) ?? { cause: "the commit has no such file", isMissing: true };
  }

  /** The caller limits the size. */
  async read(entry: TreeEntry): Promise<Buffer> {
    return buffer(this.#stream(entry));
  }

  /** Writes a file, or a folder with all below it, to the new path `to`. */
  async export(top: TreeEntry, to: string): Promise<void> {
    const guard = new EntryGuard(exportLimits);
    const name = top.path || ".";
    if (top.bytes > exportLimits.bytes)
      throw new InputFault(`${name} is larger than ${bytesText(exportLimits.bytes)}`, "upload it, and name the artifact");
    await mkdir(top.type === "folder" ? to : dirname(to), { recursive: true });
    if (top.type === "file") return this.#write(top, to);
    const prefix = top.path === "" ? "" : `${top.path}/`;
    for (const entry of [...this.#entries.values()].filter(({ path }) => path.startsWith(prefix) && path !== "")) {
      const { type, bytes } = entry;
      if (type === "submodule")
        throw new InputFault(
          `${entry.path} is a submodule, which is not fetched`,
          "commit its files, or upload the folder and name the artifact",
        );
      const target = type === "link" && bytes <= exportLimits.pathBytes ? String(await this.read(entry)) : "";
      try {
        const path = join(to, guard.admit({ path: entry.path.slice(prefix.length), type, mode: 0, bytes, target })?.path ?? "");
        await mkdir(type === "folder" ? path : dirname(path), { recursive: true });
        if (type !== "folder") await (type === "link" ? symlink(target, path) : this.#write(entry, path));
      } catch (error) {
        throw error instanceof UnfitArchive
          ? new InputFault(`the folder ${name} ${error.message}`, "remove that from it")
          : error;
      }
    }
  }

  close(): void {
    if (this.#batch !== undefined) endGit(this.#batch.child);
    this.#batch?.child.stdout.destroy();
  }

  async #write(entry: TreeEntry, path: string): Promise<void> {
    const file = await open(path, "wx", entry.isExecutable ? 0o700 : 0o600);
    try {
      for await (const chunk of this.#stream(entry)) await file.writeFile(chunk);
    } finally {
      await file.close();
    }
  }

  /** One `git cat-file --batch` serves all reads. It answers with a line "ID blob SIZE", the content, and a line feed. */
  async *#stream({ id, bytes, path }: TreeEntry): AsyncGenerator<Buffer> {
    if (this.#batch === undefined) {
      const child = startGit(["cat-file", "--batch"], this.#call);
      child.stderr.resume();
      this.#batch = { child, chunks: child.stdout[Symbol.asyncIterator]() as AsyncIterator<Buffer> };
    }
    this.#batch.child.stdin.write(`${id}\n`);
    while (!this.#rest.includes("\n")) await this.#readMore();
    if (String(this.#take(this.#rest.indexOf("\n") + 1)) !== `${id} blob ${bytes}\n`)
      throw new GitFault(`git cannot read ${path}`);
    // The specification of git-lfs has pointers below 1,024 bytes.
    while (this.#rest.length < Math.min(bytes, 1_024)) await this.#readMore();
    if (bytes < 1_024 && this.#rest.toString("latin1", 0, bytes).startsWith(lfsPointer))
      throw new InputFault(`${path} is a pointer of Git LFS, which is not fetched`, "upload the file, and name the artifact");
    if (this.#rest.toString("latin1", 0, Math.min(bytes, gitCryptHeader.length)) === gitCryptHeader)
      throw new InputFault(
        `${path} is encrypted by git-crypt, whose key the cluster lacks`,
        "keep its value as a secret: aether secret set --help",
      );
    for (let left = bytes; left > 0;) {
      if (this.#rest.length === 0) await this.#readMore();
      const chunk = this.#take(left);
      left -= chunk.length;
      yield chunk;
    }
    if (this.#rest.length === 0) await this.#readMore();
    this.#take(1);
  }

  #take(most: number): Buffer {
    const taken = this.#rest.subarray(0, most);
    this.#rest = this.#rest.subarray(taken.length);
    return taken;
  }

  async #readMore(): Promise<void> {
    const next = await this.#batch?.chunks.next();
    if (next?.done !== false) throw new GitFault("git cat-file has ended early");
    this.#rest = this.#rest.length === 0 ? next.value : Buffer.concat([this.#rest, next.value]);
  }
}
