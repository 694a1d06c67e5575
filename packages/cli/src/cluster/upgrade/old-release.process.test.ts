/** A cluster from below the floor reaches the present version while it serves a visitor. The tests build on each other. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { floorLevel } from "@aether/core/internal/old-data/floor";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { Load } from "../../delivery/deploy/testing/load.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { sixthFixture as old } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

const shop = join(import.meta.dirname, "../../../../../fixtures/applications/shop/shop.mjs");

const blueprintText = (release: number): string => `name = "shop"
deployment = { strategy = "rolling", healthy_for = "0s", hold = "0s", observe = "0s", evaluate_every = "200ms", min_requests = 0 }
[[services]]
name = "web"
command = ${JSON.stringify([process.execPath, shop])}
instances = 1
cpu = 0.5
memory = "128MiB"
environment = { RELEASE = "${release}" }
health = { path = "/up", interval = "1s", timeout = "20s", failures = 30 }
routes = [{ host = "web.test" }]
`;

/** It stops when its node's lease is not renewed. */
const singletonText = (starts: string): string =>
  `singleton = true\ncommand = ["sh", "-c", "echo started >>${starts}; exec sleep 900"]\ncpu = 0.1\nmemory = "16MiB"\n`;

describe(`a cluster of version ${old.version} that serves an application`, { timeout: 300_000 }, () => {
  const { operator, before, today, written } = earlierCluster(old, 3);
  const deploy = (release: number): string => `deploy ${written("shop.toml", blueprintText(release))}`;
  const starts = join(operator.folder, "starts");
  let bundle = "";
  let load: Load | undefined;
  afterAll(() => load?.end());

  it("is warned of the pause, and stays below the floor when the command is killed", async () => {
    const port = await freePort();
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`ingress open n1 --address 127.0.0.1 --http-port ${port} --https-port ${await freePort()} --proxy builtin`);
    await before(deploy(1));
    await before(`run ${written("one.toml", singletonText(starts))}`);
    load = new Load("web", [{ node: "n1", proxy: "builtin", port }], { perSecond: 10, longMs: 1_000 });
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
    const output = await today(`${deploy(1)} -o json`);
    const { services } = JSON.parse(output.slice(0, output.lastIndexOf("}") + 1)) as DeployPlan;
    expect(services.map(({ action }) => action)).toEqual(["none"]);
  });

  it("is finalized and releases, and has served its visitor and kept its singleton throughout", async () => {
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({ from: floorLevel, featureLevel });
    await today(deploy(2));
    await today("cluster audit verify");
    const exchanges = (await load?.end()) ?? [];
    expect(exchanges.filter(({ lost }) => lost !== undefined)).toEqual([]);
    expect([...new Set(exchanges.flatMap((one) => one.version ?? []))]).toEqual([1, 2]);
    expect(readFileSync(starts, "utf8")).toBe("started\n");
  });
});
