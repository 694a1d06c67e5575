/** The leader's copy of a source's repository: a bare one with a single branch, and only as much history as it needs. It is a cache. */
import { mkdir, rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { listFolder } from "@aether/system/internal/durable-file";
import { GitFault, runGit, withAccess, type GitCall } from "./run-git.ts";

export interface MirrorParts {
  /** The source's own. */
  readonly folder: string;
  readonly spec: SourceSpec;
  readonly lookUp: (reference: string) => Promise<string>;
  readonly signal: AbortSignal;
  readonly bytesMax?: number;
}

export interface Head {
  /** The whole name, such as refs/heads/main. Or HEAD, or the id of the commit. */
  readonly ref: string;
  readonly commit: string;
}

const commitId = /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/i;

const fetchMs = 300_000;
/** Each fetch adds a pack. Beyond this many the copy is made again, which also drops its history. */
const packsMax = 200;
/** The log shares the disk. */
const freeBytesMin = 512 * 2 ** 20;

/** Every method throws a GitFault. Call one at a time. */
export class Mirror {
  readonly call: GitCall;
  readonly #parts: MirrorParts;
  /** It is there while git writes, so that a copy which a crash may have damaged is not used. */
  readonly #mark: string;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
    this.call = { folder: join(parts.folder, "repository"), signal: parts.signal };
    this.#mark = join(parts.folder, "writing");
  }

  /** Asks the remote, and fetches nothing. */
  async findHead(): Promise<Head> {
    const { url, ref } = this.#parts.spec;
    // A commit never moves. It wins over a branch of the same name, with which whoever may push could otherwise replace it.
    if (commitId.test(ref)) return { ref: ref.toLowerCase(), commit: ref.toLowerCase() };
    const names = ref === "HEAD" || ref.startsWith("refs/") ? [ref] : [`refs/heads/${ref}`, `refs/tags/${ref}`];
    const listed = await this.#reach(["ls-remote", "--", url, ...names.flatMap((name) => [name, `${name}^{}`])]);
    const ids = new Map(Array.from(listed.matchAll(/^([0-9a-f]{40}|[0-9a-f]{64})\t(.*)$/gm), ([, id, name]) => [name, id]));
    const [found, other] = names.filter((name) => ids.has(name));
    if (found === undefined) throw new GitFault(explainMissing(ref));
    // Whoever may push a branch could otherwise stand in for a protected tag, or the other way round.
    if (other !== undefined) throw new GitFault(`${ref} is both a branch and a tag; write --ref ${found} or ${other}`);
    return { ref: found, commit: ids.get(`${found}^{}`) ?? ids.get(found) ?? "" };
  }

  /** Gives the commit, which is a newer one if the branch has moved meanwhile, and whether `base` is in its history. */
  async fetch(head: Head, base: string | null): Promise<{ readonly commit: string; readonly descends: boolean }> {
    await this.#prepare(head.commit);
    let { commit } = head;
    const wasThere = await this.has(commit);
    if (!wasThere) {
      await this.#fetchHead(head, (await this.has("refs/head")) ? [] : ["--depth=1"]);
    }
    // An id may also be that of a tag, which stands for its commit.
    if (commitId.test(head.ref)) commit = await this.#resolve(head.ref);
    else if (!wasThere) commit = await this.#resolve("refs/head");
    if (base === null) return { commit, descends: true };
    for (const deeper of ["--deepen=64", "--deepen=2048", "--unshallow"]) {
      if ((await this.#descends(commit, base)) || !(await succeeds(stat(join(this.call.folder, "shallow"))))) break;
      await this.#fetchHead(head, [deeper]);
    }
    return { commit, descends: await this.#descends(commit, base) };
  }

  /** For a commit that was applied: it may lie anywhere in the branch's history. */
  async obtain(commit: string): Promise<void> {
    await this.#prepare(commit);
    if (await this.has(commit)) return;
    await this.fetch(await this.findHead(), commit);
    if (!(await this.has(commit))) throw new GitFault(`the branch no longer has the commit ${commit.slice(0, 12)}`);
  }

  async drop(): Promise<void> {
    await rm(this.call.folder, { recursive: true, force: true });
    await rm(this.#mark, { force: true });
  }

  async #prepare(commit: string): Promise<void> {
    const { packs, bytes } = await this.#measure();
    // Only a copy of several fetches can shrink by being made again.
    const isGrown = packs > packsMax || (packs > 8 && bytes > this.#bytesMax / 2);
    if (isGrown || (await succeeds(stat(this.#mark)))) await this.drop();
    if (await succeeds(stat(join(this.call.folder, "HEAD")))) return;
    await mkdir(this.call.folder, { recursive: true, mode: 0o700 });
    await runGit(["init", "-q", "--bare", "--template=", ...(commit.length === 64 ? ["--object-format=sha256"] : [])], this.call);
  }

  async #fetchHead({ ref }: Head, depth: readonly string[]): Promise<void> {
    try {
      await this.#fetch([`+${ref}:refs/head`], depth);
    } catch (error) {
      if (!commitId.test(ref) || !(error instanceof GitFault)) throw error;
      // A server with version 0 of git's protocol, as behind a plain sshd, gives only what a branch or a tag leads to.
      await this.#prepare(ref);
      await this.#fetch(["+refs/heads/*:refs/all/heads/*", "+refs/tags/*:refs/all/tags/*"], []);
      if (!(await this.has(ref))) throw new GitFault(`the repository has no commit ${ref}`);
    }
  }

  async #resolve(name: string): Promise<string> {
    return String(await runGit(["rev-parse", "--verify", `${name}^{commit}`], this.call)).trim();
  }

  async #fetch(refspecs: readonly string[], depth: readonly string[]): Promise<void> {
    await writeFile(this.#mark, "", { flush: true });
    await failpoints.at?.("duringGitFetch");
    const watching = new AbortController();
    const check = async (): Promise<void> => {
      const [{ bytes }, { bavail, bsize }] = await Promise.all([this.#measure(), statfs(this.#parts.folder)]);
      if (bytes > this.#bytesMax)
        throw new GitFault(`the branch takes more than ${bytesText(this.#bytesMax)}; keep large files as artifacts`);
      if (bytes > freeBytesMin / 8 && bavail * bsize < freeBytesMin)
        throw new GitFault("the leader's disk is too full for the repository");
    };
    const timer = setInterval(() => void check().catch((error: unknown) => watching.abort(error)), 250);
    const words = ["fetch", "-q", "--no-tags", "--no-recurse-submodules", ...depth, "--", this.#parts.spec.url, ...refspecs];
    try {
      await this.#reach(words, { withinMs: fetchMs, signal: AbortSignal.any([this.#parts.signal, watching.signal]) });
      await check();
    } catch (error) {
      await this.drop();
      throw error;
    } finally {
      clearInterval(timer);
    }
    await rm(this.#mark);
  }

  get #bytesMax(): number {
    return this.#parts.bytesMax ?? 512 * 2 ** 20;
  }

  async #measure(): Promise<{ readonly packs: number; readonly bytes: number }> {
    const folder = join(this.call.folder, "objects", "pack");
    const names = await listFolder(folder);
    const sizes = await Promise.all(names.map(async (name) => (await stat(join(folder, name)).catch(() => null))?.size ?? 0));
    return { packs: names.filter((name) => name.endsWith(".pack")).length, bytes: sizes.reduce((sum, size) => sum + size, 0) };
  }

  async #reach(words: readonly string[], more: Partial<GitCall> = {}): Promise<string> {
    const { spec, folder, lookUp } = this.#parts;
    return String(
      await withAccess(spec, join(folder, "access"), lookUp, (access) => runGit(words, { ...this.call, ...more, access })),
    );
  }

  has = async (name: string): Promise<boolean> =>
    (await runGit(["rev-parse", "-q", "--verify", `${name}^{commit}`], this.call, 1)) !== null;

  #descends = async (commit: string, base: string): Promise<boolean> =>
    commit === base ||
    ((await this.has(base)) && (await runGit(["merge-base", "--is-ancestor", base, commit], this.call, 1)) !== null);
}

function explainMissing(ref: string): string {
  if (ref === "HEAD") return "the repository has no default branch with a commit";
  const isShortId = /^[0-9a-f]{7,63}$/i.test(ref);
  return `the repository has no branch or tag ${ref}${isShortId ? "; for a commit, write its whole id" : ""}`;
}
