/** The files of a git repository at a commit that the lock pins. The cache keeps them, so a locked build needs no remote. */
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { GatherContext } from "./gatherer.ts";
import { runProgram } from "../../base/tools/programs.ts";
import { readTree, type Tree } from "./tree.ts";

interface GitSource {
  readonly repo: string;
  readonly ref?: string | undefined;
  readonly recurse_submodules?: boolean;
}

const commitId = /^[0-9a-f]{40}$/;
/** The user's configuration may hold logins, and stays. But it must not change the bytes of a checkout. */
const neutral = [
  "core.autocrlf=false",
  "core.eol=lf",
  "core.symlinks=true",
  "core.hooksPath=/dev/null",
  "core.attributesFile=/dev/null",
];

export async function fetchGitTree(source: GitSource, context: GatherContext): Promise<{ commit: string; tree: Tree }> {
  const { repo, ref = "HEAD", recurse_submodules: hasSubmodules = false } = source;
  const remote = (): string => (/^[^/]+:/.test(repo) ? repo : context.locate(repo));
  const git = (cwd: string, ...words: string[]): Promise<string> =>
    runProgram(["git", ...neutral.flatMap((setting) => ["-c", setting]), ...words], {
      what: `fetch ${repo}`,
      hint: "check the URL, and that git can read it without asking for a password",
      // Inside a git hook, GIT_DIR and its like would turn these commands on the user's own repository.
      env: { ...context.env, GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined, GIT_TERMINAL_PROMPT: "0" },
      cwd,
    });
  const commit = await context.pin(`git ${repo} ${ref}`, async () =>
    commitId.test(ref) ? ref : findCommit(await git(context.scratch, "ls-remote", "--", remote(), ref, `${ref}^{}`), repo, ref),
  );
  if (!commitId.test(commit))
    throw new Failure(exit.failed, `the lock has no commit for ${repo}`, "remove that entry from the lock");
  const folder = join(context.cache, "git", hasSubmodules ? `${commit}-recursive` : commit);
  if (!existsSync(folder)) {
    context.report(`fetching ${repo}`);
    await mkdir(join(context.cache, "git"), { recursive: true });
    const draft = await mkdtemp(`${folder}.`);
    try {
      await git(draft, "init", "--quiet");
      await git(draft, "remote", "add", "origin", "--", remote());
      await git(draft, "fetch", "--quiet", "--depth=1", "origin", commit);
      await git(draft, "checkout", "--quiet", "--detach", commit);
      if (hasSubmodules) await git(draft, "submodule", "update", "--quiet", "--init", "--recursive");
      await rm(join(draft, ".git"), { recursive: true });
      // Another build may have been faster.
      await rename(draft, folder).catch((error: Error) => existsSync(folder) || Promise.reject(error));
    } finally {
      await rm(draft, { recursive: true, force: true });
    }
  }
  return { commit, tree: await readTree(folder, repo) };
}

/** In git's own order: a tag before a branch. `^{}` is the commit of an annotated tag. */
function findCommit(listing: string, repo: string, ref: string): string {
  const commits = new Map(listing.split("\n").map((line) => line.split("\t").toReversed() as [string, string]));
  const [commit] = [ref, `refs/tags/${ref}`, `refs/heads/${ref}`].flatMap(
    (name) => commits.get(`${name}^{}`) ?? commits.get(name) ?? [],
  );
  if (commit !== undefined) return commit;
  throw new Failure(exit.notFound, `${repo} has no branch or tag ${ref}`, "correct ref; a commit needs all 40 digits");
}
