/** A cluster of release 0.3.0, with its agent and a running workload, reaches the present version. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { exit } from "../../base/terminal/failure.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { thirdFixture as previous } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

const keeper = `command = "echo $$ >>data/starts; exec sleep 600"\nmemory = "16MiB"\ncpu = 0.1`;
const volume = `[[volumes]]\nname = "data"\npath = "data"\nsize = "8MiB"`;
const reader = `command = 'echo "$WORD" >word; exec sleep 600'\nmemory = "16MiB"\ncpu = 0.1\nenvironment = { WORD = "\${secrets:word}" }`;

describe(`a cluster of version ${previous.version} that runs a workload`, { timeout: 240_000 }, () => {
  const { operator, before, today, written } = earlierCluster(previous);
  const onNode = (path: string) =>
    globSync(join(operator.clusterFolder, "agents/n1/data", path)).flatMap((file) =>
      readFileSync(file, "utf8").trim().split("\n"),
    );
  const starts = () => onNode("volumes/keeper.0.data/starts");
  const setWord = `secret set word @${written("word.txt", "swordfish")}`;

  it("obeys the present command, which says what is too new for it", async () => {
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`run ${written("keeper.toml", `${keeper}\n${volume}`)}`);
    for (const line of ["workload show keeper", "volume list", "volume show keeper.0.data", "operator list", "cluster status"])
      await today(line);
    expect(await today(`run ${join(operator.folder, "keeper.toml")}`)).toContain("keeper");
    for (const line of [setWord, "service list", "apps"]) expect(await today(line, exit.rejected)).toContain("release 0.4.0");
  });

  it("is upgraded, and writes nothing that the previous release cannot read", async () => {
    await today(`cluster upgrade --yes --to ${(await makeTestBundle(operator.folder, version)).file}`);
    const newer = written("newer.toml", `uses = ["keeper"]\n${keeper}`);
    for (const line of [setWord, `run ${newer}`]) expect(await today(line, exit.rejected)).toContain("feature level 4");
    await today("backup trigger");
    await today("cluster upgrade --yes --back");
    await before("backup verify");
    await before("audit verify");
  });

  it("is finalized, and keeps what needs a newer agent from its old one", async () => {
    await today(`cluster upgrade --yes --to ${(await makeTestBundle(operator.folder, version)).file}`);
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({
      from: previous.featureLevel,
      featureLevel,
    });
    await today(setWord);
    await today(`run ${written("reader.toml", reader)} --detach`);
    await expect.poll(() => today("workload show reader")).toMatch(/n1: this agent .* upgrade it/);
    for (const line of ["workload list", "volume list", "node list", "cluster status"]) await before(line);
    expect(starts()).toHaveLength(1);
  });

  it("runs both once its agent is new, on the same data", async () => {
    await today("cluster stop");
    await today("cluster start");
    await expect.poll(() => onNode("tasks/reader.*/work/word"), { timeout: 90_000 }).toEqual(["swordfish"]);
    await expect.poll(starts).toHaveLength(2);
  });
});
