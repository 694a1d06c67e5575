/** Pushes of a history whose older part was cut off, to servers that take only whole ones, as git does by default. */
import { describe, expect, it } from "vitest";
import { noPace } from "../pace.ts";
import { consolidate } from "./consolidate.ts";
import { push } from "./remote.ts";
import type { Repository } from "./repository.ts";
import { cutHistory } from "./shallow.ts";
import { backups, cleanUpAfterEach, everything, folder, foreign, fsck, git, more, served, soon } from "./testing/remote-bench.ts";

cleanUpAfterEach();

/** Keeps the newest commits only, and leaves nothing of the others. */
async function cut(repository: Repository, keep: number): Promise<void> {
  await cutHistory(repository, keep);
  await consolidate(repository, { pace: noPace, always: true });
}
const trees = (dir: string): string[] => git(dir, "log", "--format=%T %at %s", "main").trim().split("\n");

it.each(["server", "folder"])(
  "another history is appended at a %s that refuses forced pushes",
  { timeout: 60_000 },
  async (kind) => {
    const { dir, remote: server } = await served();
    const remote = kind === "server" ? server : { url: dir, credentials: null };
    git(dir, "config", "receive.denyNonFastForwards", "true");
    await push(await backups(1), remote, soon);
    foreign(dir);
    const old = trees(dir);
    const repository = await backups(3);
    expect(await push(repository, remote, { ...soon, before: null })).toMatchObject({ kind: "diverged" });
    const first = await push(repository, remote, { ...soon, before: null, append: true });
    if (!first.ok) throw new Error(first.why);
    const before = { commit: first.pushed, as: first.as };
    expect(await push(repository, remote, { ...soon, before, append: true })).toMatchObject({ as: first.as, objects: 0 });
    await more(repository, 3, 2);
    expect(await push(repository, remote, { ...soon, before })).toMatchObject({ ok: true });
    expect(trees(dir)).toEqual([...trees(repository.dir), ...old]);
    expect(fsck(dir)).toBe("");
  },
);

describe("a history that was cut", { timeout: 60_000 }, () => {
  it("goes to a new server under other names, and on from there", async () => {
    const { dir, remote } = await served();
    const repository = await backups(6);
    await cut(repository, 3);
    const first = await push(repository, remote, { ...soon, before: null });
    expect(first).toMatchObject({ ok: true, pushed: await repository.head(), as: git(dir, "rev-parse", "main").trim() });
    if (!first.ok) return;
    expect(first.as).not.toBe(first.pushed);
    expect(trees(dir)).toEqual(trees(repository.dir));
    expect(fsck(dir)).toBe("");
    await more(repository, 6, 2);
    const before = { commit: first.pushed, as: first.as };
    const second = await push(repository, remote, { ...soon, before });
    expect(second).toMatchObject({ ok: true, pushed: await repository.head() });
    expect(trees(dir)).toEqual(trees(repository.dir));
    // whoever pushed that did not live to say so: both what is known and what is there are older than the newest commit
    await more(repository, 8, 1);
    expect(await push(repository, remote, { ...soon, before })).toMatchObject({ ok: true });
    expect(trees(dir)).toEqual(trees(repository.dir));
    const again = await push(repository, remote, { ...soon, before });
    expect(again).toMatchObject({ ok: true, objects: 0, as: git(dir, "rev-parse", "main").trim() });
    expect(fsck(dir)).toBe("");
    foreign(dir);
    expect(await push(repository, remote, { ...soon, before })).toMatchObject({ ok: false, kind: "diverged" });
  });

  it("is found again on a server where nobody knows that it was pushed", async () => {
    const { dir, remote } = await served();
    const repository = await backups(5);
    await cut(repository, 3);
    await push(repository, remote, { ...soon, before: null });
    await more(repository, 5, 1);
    expect(await push(repository, remote, { ...soon, before: null })).toMatchObject({ ok: true });
    expect(trees(dir)).toEqual(trees(repository.dir));
  });

  it("goes on from the last commit that was pushed, though that was cut off since", async () => {
    const { dir, remote } = await served();
    const local = folder();
    const repository = await backups(4);
    const first = await push(repository, remote, soon);
    if (!first.ok) throw new Error(first.why);
    await push(repository, { url: local, credentials: null }, soon);
    await more(repository, 4, 5);
    await cut(repository, 3);
    const before = { commit: first.pushed, as: first.as };
    expect(await push(repository, remote, soon)).toMatchObject({ ok: false, kind: "diverged" });
    for (const [at, place] of [
      [dir, remote],
      [local, { url: local, credentials: null }],
    ] as const) {
      expect(await push(repository, place, { ...soon, before })).toMatchObject({ ok: true });
      expect(trees(at).slice(0, 3)).toEqual(trees(repository.dir));
      expect(trees(at)).toHaveLength(7);
      expect(git(at, "merge-base", "--is-ancestor", first.pushed, "main")).toBe("");
      expect(fsck(at)).toBe("");
    }
  });

  it("keeps its names while what was cut off is still there", async () => {
    const { dir, remote } = await served();
    const repository = await backups(6);
    const whole = everything(repository.dir);
    await cutHistory(repository, 2);
    expect(await push(repository, remote, { ...soon, before: null })).toMatchObject({ ok: true });
    expect(everything(dir)).toBe(whole);
  });
});
