/** The leader pushes each backup by itself, while an operator may ask any other member to push the same. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { push, type Remote } from "./remote.ts";
import { Repository } from "./repository.ts";
import { backups, cleanUpAfterEach, everything, folder, foreign, fsck, git, more, served, soon } from "./testing/remote-bench.ts";

cleanUpAfterEach();

function emptyFolder(): Promise<{ dir: string; remote: Remote }> {
  const dir = folder();
  return Promise.resolve({ dir, remote: { url: dir, credentials: null } });
}

describe.each([
  ["a folder", emptyFolder],
  ["a git server", served],
])("a push to %s", (_, open) => {
  it("succeeds at two members at once, the first time and later", async () => {
    const { dir, remote } = await open();
    const repository = await backups(1);
    const members = [repository, await Repository.open(repository.dir)];
    for (const round of [1, 2]) {
      const done = { ok: true, pushed: await more(repository, round, 1) };
      expect(await Promise.all(members.map((member) => push(member, remote, soon)))).toMatchObject([done, done]);
    }
    expect(everything(dir)).toBe(everything(repository.dir));
    expect(fsck(dir)).toBe("");
  });

  it.each([false, true])("leaves a stranger's commit that arrives meanwhile (forced: %s)", async (force) => {
    const { dir, remote } = await open();
    const repository = await backups(1);
    await push(repository, remote, soon);
    await more(repository, 1, 1);
    let theirs: string | undefined;
    // A push reads its own history after it has seen the remote's branch.
    vi.spyOn(repository, "boundary").mockImplementationOnce(() => {
      theirs = foreign(dir);
      return Promise.resolve(new Set());
    });
    expect(await push(repository, remote, { ...soon, force })).toMatchObject({ ok: false, kind: "diverged" });
    expect(git(dir, "rev-parse", "main").trim()).toBe(theirs);
  });
});

it("a push waits for another one that is making the repository", async () => {
  const { dir, remote } = await emptyFolder();
  mkdirSync(join(dir, "objects"));
  const pushing = push(await backups(1), remote, soon);
  await Repository.create(dir);
  expect(await pushing).toMatchObject({ ok: true });
});
