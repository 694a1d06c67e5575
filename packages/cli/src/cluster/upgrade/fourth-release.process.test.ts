/** A cluster of 0.4.0, with its agent and a running workload, reaches the present version. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { exit } from "../../base/terminal/failure.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { fourthFixture as previous } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

describe(`a cluster of version ${previous.version} that runs a workload`, { timeout: 240_000 }, () => {
  const { operator, before, today, written } = earlierCluster(previous);
  const starts = () =>
    globSync(join(operator.clusterFolder, "agents/n1/data/tasks/keeper.*/work/starts")).map((file) => readFileSync(file, "utf8"));
  const fleetFile = written("fleet.toml", "[disk_policies.ssd]\nroot = { rotational = false }\n");
  const newWrites = [`apply -f ${fleetFile} --yes`, "machine adopt n1", "otlp set http://127.0.0.1:9", "dashboard --print"];
  let bundle = "";

  it("obeys the present command, which says what is too new for it", async () => {
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`run ${written("keeper.toml", 'command = "echo once >>starts; exec sleep 600"\nmemory = "16MiB"\ncpu = 0.1')}`);
    // No memory is used so little: an alert is due as soon as one may be written.
    await before("thresholds set memory_warning 0.0001");
    for (const line of ["workload list", "node list", "thresholds list", "thresholds set cpu_warning 0.6", "pool list", "health"])
      await today(line);
    for (const line of [...newWrites, "machine list", "alerts"])
      expect(await today(line, exit.rejected)).toContain("release 0.5.0");
  });

  it("is upgraded, and writes nothing that the previous release cannot read", async () => {
    bundle = (await makeTestBundle(operator.folder, version)).file;
    await today(`cluster upgrade --yes --to ${bundle}`);
    for (const line of newWrites)
      expect(await today(line, exit.rejected)).toMatch(/feature level 5|the agent of node n1 is older/);
    await today("backup trigger");
    await today("cluster upgrade --yes --back");
    await before("backup verify");
    await before("audit verify");
  });

  it("is finalized, and keeps its old agent, its workload and the old command", async () => {
    await today(`cluster upgrade --yes --to ${bundle}`);
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({
      from: previous.featureLevel,
      featureLevel,
    });
    await today(`apply -f ${fleetFile} --yes`);
    expect(await today("machine adopt n1", exit.rejected)).toMatch(/upgrade/);
    for (const line of ["workload list", "thresholds list", "node list", "cluster status", "events"]) await before(line);
    expect(starts()).toEqual(["once\n"]);
  });
});
