import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it, vi } from "vitest";
import type { Session } from "../../storage/backup/api.ts";
import type { BackedUpCluster } from "../recovery-file/read.ts";
import { checkRemote, keepFirstSeen, refuseLaterPush, type Origin } from "./unreached-cluster.ts";

const home = mkdtempSync(join(tmpdir(), "aether-rebuild-"));
afterAll(() => rmSync(home, { recursive: true }));

const backupAt = (at: number, clusterId = "old") =>
  ({ commit: String(at).repeat(40), at, row: { name: "home", clusterId } }) as BackedUpCluster;
const restored = backupAt(2);
const expected = { firstSeen: restored.commit, restored, newClusterId: "new", ignored: undefined };

it.each([
  ["readable", restored],
  ["unreadable", null],
])("every run refuses a later push to a remote that was %s at first", async (name, newest) => {
  await keepFirstSeen(join(home, name), newest);
  const firstSeen = await keepFirstSeen(join(home, name), backupAt(3));
  expect(() => refuseLaterPush(backupAt(3), { ...expected, firstSeen })).toThrow("commit 333");
  expect(() => refuseLaterPush(backupAt(3, "new"), { ...expected, firstSeen })).not.toThrow();
});

it("the consent covers one commit", () => {
  const ignored = backupAt(3).commit;
  expect(() => refuseLaterPush(backupAt(3), { ...expected, ignored })).not.toThrow();
  expect(() => refuseLaterPush(backupAt(4), { ...expected, ignored })).toThrow("commit 444");
});

it("an unreadable remote stops the rebuild, and one from a copy warns", async () => {
  const recovery = { name: "home", remote: join(home, "gone.git"), remoteToken: null };
  const origin = { recovery, old: restored, firstSeen: restored.commit } as Origin;
  const shell = { home, env: {}, err: vi.fn<(text: string) => void>() };
  const check = (from?: string) => checkRemote({ shell, call: { text: () => from } } as unknown as Session, origin);
  await expect(check()).rejects.toThrow("may have newer data");
  expect(await check(join(home, "copy.git"))).toBe("unreadable");
  expect(shell.err).toHaveBeenLastCalledWith(expect.stringContaining("may have newer data"));
});
