/** A cluster that 0.6.0 made and 0.8.0 upgraded starts with today's build, as after a power cut. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { RecordedEntry } from "@aether/core/internal/kernel/event";
import { ReleasedCluster } from "../released-cluster.ts";

const hasRestic = spawnSync("restic", ["version"]).status === 0;
const patiently = { timeout: 90_000, interval: 1_000 };

describe.skipIf(!hasRestic)("a cluster that has lived through several releases", { timeout: 180_000 }, () => {
  let cluster: ReleasedCluster;
  let recordedBackups: readonly string[];
  beforeAll(async () => {
    cluster = await ReleasedCluster.openUpgraded();
    await cluster.succeed("cluster", "start");
  }, 240_000);
  afterAll(() => cluster?.dispose());

  const readPage = async (): Promise<string> => (await cluster.run("exec", "diary", "--", "cat", "data/page")).stdout;

  async function listBackups(): Promise<readonly string[]> {
    const words = ["volume", "backup", "list", "diary.0.data", "--refresh"];
    const { backups } = await cluster.json<{ backups: { id: string }[] }>(...words);
    return backups.map(({ id }) => id);
  }

  it("runs its tasks again, with their data", async () => {
    await expect.poll(readPage, patiently).toBe("third\n");
    await expect
      .poll(async () => (await cluster.run("exec", "shop/till", "--", "echo", "open")).stdout, patiently)
      .toBe("open\n");
    recordedBackups = await listBackups();
    expect(recordedBackups.length).toBeGreaterThanOrEqual(3);
  });

  it("keeps every backup of a volume without a rule of retention, before and after its level is raised", async () => {
    await cluster.succeed("volume", "backup", "create", "diary.0.data");
    expect(await cluster.json("cluster", "upgrade", "--finalize", "--yes")).toMatchObject({ featureLevel });
    await cluster.succeed("volume", "backup", "create", "diary.0.data");
    // Old backups are removed by a job that follows each backup, and a verification waits for that job.
    await cluster.succeed("volume", "backup", "verify", "diary.0.data");
    expect(await listBackups()).toEqual(expect.arrayContaining([...recordedBackups]));
  });

  it("looks back from before its first raise of the level to after the last", async () => {
    const { stdout } = await cluster.run("events", "-o", "json");
    const entries = stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as RecordedEntry);
    const raises = entries.filter(({ events }) => events.some(({ type }) => type === "FeatureLevelRaised"));
    expect(raises).toHaveLength(2);
    for (const { at } of raises) {
      const compared = await cluster.run("diff", "--from", new Date(at - 1_000).toISOString().slice(0, 19).replace("T", " "));
      expect(compared.stdout, compared.stderr).toMatch(/changes? from .* to /);
    }
  });

  it("restores the backup that 0.6.0 made", async () => {
    await cluster.succeed("volume", "restore", "diary.0.data", "--backup", recordedBackups[0]!, "--yes");
    await expect.poll(readPage, patiently).toBe("first\n");
  });

  it("plans no change for its git source, and still has its Compose project", async () => {
    await cluster.succeed("git", "sync", "live");
    expect(await cluster.json("git", "status", "live")).toMatchObject({ state: "healthy", drifted: 0 });
    expect((await cluster.succeed("workload", "show", "wiki/web", "-o", "json")).stdout).toContain(
      "127.0.0.1:9/wiki@sha256:1111",
    );
  });
});
