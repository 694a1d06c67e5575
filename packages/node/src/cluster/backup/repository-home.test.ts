import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { RepositoryHome } from "./repository-home.ts";

let root: string;
beforeEach(() => (root = mkdtempSync(join(tmpdir(), "aether-home-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));
const modeOf = (dir: string): string => (statSync(dir).mode & 0o777).toString(8);

it("a repository is for its owner, wherever it lies, and for a group that was let in", async () => {
  const dir = join(root, "backups/aether/n1.git");
  await new RepositoryHome(dir).repository();
  expect([modeOf(dir), modeOf(dirname(dir))]).toEqual(["700", "700"]);
  for (const [before, after] of [
    [0o755, "700"],
    [0o750, "750"],
  ] as const) {
    chmodSync(dir, before);
    await new RepositoryHome(dir).repository();
    expect(modeOf(dir)).toBe(after);
  }
});

it("a push that was killed leaves nothing for the next process", async () => {
  const dir = join(root, "n1.git");
  mkdirSync(join(dir, "outgoing-abc"), { recursive: true });
  writeFileSync(join(dir, "outgoing-abc/making-push-body"), "half");
  await new RepositoryHome(dir).repository();
  expect(readdirSync(dir).toSorted()).toEqual(["HEAD", "config", "objects", "refs"]);
});
