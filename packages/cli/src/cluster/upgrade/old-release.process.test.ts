/** A cluster from below the floor reaches the present version while it serves a visitor. The tests build on each other. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { floorLevel } from "@aether/core/internal/old-data/floor";
import { builtCommand } from "../../testing/built-command.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { sixthFixture as old } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";
import { visitedShop } from "./testing/visited-shop.ts";

/** It stops when its node's lease is not renewed. */
const singletonText = (starts: string): string =>
  `singleton = true\ncommand = ["sh", "-c", "echo started >>${starts}; exec sleep 900"]\ncpu = 0.1\nmemory = "16MiB"\n`;

describe(`a cluster of version ${old.version} that serves an application`, { timeout: 300_000 }, () => {
  const cluster = earlierCluster(old, 3);
  const { operator, before, today, written } = cluster;
  const { deploy, open, expectNoNewRelease, expectServed } = visitedShop(cluster);
  const starts = join(operator.folder, "starts");
  let bundle = "";

  it("is warned of the pause, and stays below the floor when the command is killed", async () => {
    await open();
    await before(`run ${written("one.toml", singletonText(starts))}`);
    bundle = (await makeTestBundle(operator.folder, version)).file;
    expect(await today(`cluster upgrade --dry-run --to ${bundle}`)).toContain("takes no changes");

    operator.command = builtCommand;
    const upgrade = operator.begin(["cluster", "upgrade", "--yes", "--to", bundle]);
    await expect.poll(() => upgrade.stderr(), { timeout: 120_000 }).toContain("caught up, state equal");
    upgrade.process.kill("SIGKILL");
    await upgrade.ended;
    expect(await operator.json("cluster", "status")).toMatchObject({ featureLevel: old.featureLevel });
  });

  it("reaches the floor with its agents when the command is run again", async () => {
    await today(`cluster upgrade --yes --to ${bundle}`);
    expect(await operator.json("cluster", "status")).toMatchObject({ featureLevel: floorLevel, digests: { equal: true } });
    expect(await today("cluster status")).not.toContain("not at version");
    await expectNoNewRelease(today, 1);
  });

  it("is finalized and releases, and has served its visitor and kept its singleton throughout", async () => {
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({ from: floorLevel, featureLevel });
    await today(deploy(2));
    await today("cluster audit verify");
    await expectServed([1, 2]);
    expect(readFileSync(starts, "utf8")).toBe("started\n");
  });
});
