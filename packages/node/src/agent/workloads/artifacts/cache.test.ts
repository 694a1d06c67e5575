import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { ArtifactCache } from "./cache.ts";
import { ArtifactFolder, NoRoom } from "./folder.ts";

const digestOf = (digit: string): string => `sha256:${digit.repeat(64)}`;
const used = digestOf("a");
const unused = digestOf("b");

function setUp() {
  const dir = mkdtempSync(join(tmpdir(), "aether-artifacts-"));
  const folder = new ArtifactFolder(dir);
  mkdirSync(folder.path);
  for (const digest of [used, unused]) writeFileSync(folder.fileOf(digest), "x");
  vi.useFakeTimers({ toFake: ["setInterval", "performance"] });
  onTestFinished(() => {
    vi.useRealTimers().restoreAllMocks();
    rmSync(dir, { recursive: true });
  });
  return { folder, cache: new ArtifactCache(dir, () => ({ key: "", ca: "", certificate: "", addresses: [] })) };
}

it("an agent keeps all artifacts until it has a view, and unused ones for an hour", async () => {
  const { folder, cache } = setUp();
  const collect = vi.spyOn(ArtifactFolder.prototype, "collect");
  const heldAfter = async (minutes: number): Promise<readonly string[]> => {
    for (let passed = 0; passed < minutes; passed += 5) {
      vi.advanceTimersByTime(300_000);
      await collect.mock.results.at(-1)?.value;
    }
    return (await folder.held()).toSorted();
  };
  expect(await heldAfter(70)).toEqual([used, unused]);
  cache.keepOnly([used]);
  expect([await heldAfter(60), await heldAfter(5)]).toEqual([[used, unused], [used]]);
});

it("a patient download outlasts a network in which no member answers, and another gives up", async () => {
  const cache = new ArtifactCache(setUp().folder.path, () => ({ key: "", ca: "", certificate: "", addresses: ["127.0.0.1:1"] }));
  const { signal } = new AbortController();
  const download = vi.spyOn(ArtifactFolder.prototype, "download");
  // No pause between the rounds.
  vi.spyOn(Math, "random").mockReturnValue(0);
  await expect(cache.fetch(digestOf("c"), signal)).rejects.toThrow("ECONNREFUSED");
  expect(download).toHaveBeenCalledTimes(5);
  await expect(cache.fetch(digestOf("c"), signal, { isPatient: true })).rejects.toThrow("ECONNREFUSED");
  expect(download).toHaveBeenCalledTimes(5 + 120);
});

it("a download without room evicts only unused artifacts, and gives up if that is not enough", async () => {
  const { folder, cache } = setUp();
  vi.spyOn(ArtifactFolder.prototype, "download").mockRejectedValue(new NoRoom("no room"));
  cache.keepOnly([used]);
  await expect(cache.fetch(digestOf("c"), new AbortController().signal)).rejects.toThrow("no room");
  expect(await folder.held()).toEqual([used]);
});
