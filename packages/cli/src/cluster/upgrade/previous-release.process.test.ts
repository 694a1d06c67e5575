/** A cluster of the previous release reaches the present version while it serves a visitor and keeps a volume. The tests build on each other. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { previousFixture as previous } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";
import { visitedShop } from "./testing/visited-shop.ts";

/** Each start adds its number to a file in the volume. */
const keeperText = (start: number): string => `command = "echo ${start} >>\${volumes:data}/starts; exec sleep 600"
cpu = 0.1
memory = "16MiB"
backup = { repository = "/mnt/backups", password = "\${secrets:backup/password}" }
[[volumes]]
name = "data"
path = "data"
size = "8MiB"
`;

const tickerText = 'command = "for n in $(seq 900); do echo tick; sleep 1; done"\ncpu = 0.1\nmemory = "16MiB"\n';

describe(`a cluster of version ${previous.version} that serves an application`, { timeout: 300_000 }, () => {
  const cluster = earlierCluster(previous);
  const { operator, before, today, written } = cluster;
  const { deploy, open, expectNoNewRelease, expectServed } = visitedShop(cluster);
  const runKeeper = (start: number): string => `run ${written("keeper.toml", keeperText(start))}`;
  let bundle = "";

  const keeperStarts = (): readonly string[] =>
    globSync(join(operator.clusterFolder, "agents/*/data/volumes/**/starts")).map((file) => readFileSync(file, "utf8"));

  it("obeys the present command", async () => {
    await open();
    await before(`secret set backup/password @${written("password", "tuna")}`);
    await before(runKeeper(1));
    await before(`run ${written("ticker.toml", tickerText)}`);
    await expectNoNewRelease(today, 1);
    await today(runKeeper(2));
    for (const line of ["volume list", "tenant list", "ingress tls list", "node list", "cluster status"]) await today(line);
  });

  it("is upgraded, releases, and writes nothing that the previous release cannot read", async () => {
    bundle = (await makeTestBundle(operator.folder, version)).file;
    const plan = await today(`cluster upgrade --yes --to ${bundle}`);
    for (const change of ["backups run nightly", "backups freeze the instance", "all backups are kept"])
      expect(plan).toContain(`  keeper: ${change}`);
    await today(deploy(2));
    await today(runKeeper(3));
    await today("backup trigger");
    await today("cluster upgrade --yes --back");
    await before("backup verify");
    await before("cluster audit verify");
    await expectNoNewRelease(before, 2);
  });

  it("is finalized with its agent, and still obeys the previous command", async () => {
    await today(`cluster upgrade --yes --to ${bundle}`);
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({
      from: previous.featureLevel,
      featureLevel,
    });
    expect(await today("cluster status")).not.toContain("not at version");
    for (const command of [before, today]) await expectNoNewRelease(command, 2);
    await today(deploy(3));
    await before(runKeeper(4));
    for (const line of ["app list", "workload list", "volume list", "ingress list", "events"]) await before(line);
  });

  it("searches the log of an instance that the previous release has started", async () => {
    expect(await today("logs ticker --since 30s --timestamps --limit 1")).toMatch(/^\S+Z stdout +ticker\.0 \| tick$/m);
    await today("workload restart ticker");
    await expect
      .poll(() => today("logs ticker --timestamps"), { timeout: 30_000 })
      .toMatch(/^\S+Z stdout .* tick\n\S+Z stdout .* tick$/m);
    expect(await before("logs ticker")).toMatch(/^(?:tick\n)+$/);
  });

  it("has served its visitor and kept the volume throughout", async () => {
    await expectServed([1, 2, 3]);
    await expect.poll(keeperStarts).toEqual(["1\n2\n3\n4\n"]);
  });
});
