/** A cluster of 0.5.0 reaches the present version while its old agents serve a visitor. The tests build on each other. */
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { Load } from "../../delivery/deploy/testing/load.ts";
import { exit } from "../../base/terminal/failure.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { fifthFixture as previous } from "../../testing/release-fixtures.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

const shop = join(import.meta.dirname, "../../../../../fixtures/applications/shop/shop.mjs");
const blueprintText = (release: number, routeKey = "", more = ""): string => `name = "shop"
deployment = { strategy = "rolling", healthy_for = "0s", hold = "0s", observe = "0s", evaluate_every = "200ms", min_requests = 0 }
[[services]]
name = "web"
command = ${JSON.stringify([process.execPath, shop])}
instances = 1
cpu = 0.5
memory = "128MiB"
environment = { RELEASE = "${release}" }
health = { path = "/up", interval = "1s", timeout = "20s", failures = 30 }
routes = [{ host = "web.test"${routeKey} }]
${more}`;

describe(`a cluster of version ${previous.version} that serves an application`, { timeout: 300_000 }, () => {
  // A single member would be away for a good part of the old entrance's lease.
  const { operator, before, today, written } = earlierCluster(previous, 3);
  const deploy = (name: string, ...text: Parameters<typeof blueprintText>) => `deploy ${written(name, blueprintText(...text))}`;
  const job = '[[jobs]]\nname = "migrate"\ncommand = ["true"]\nbefore = ["web"]';
  const withInit = `run ${written("seeded.toml", 'command = ["sleep", "600"]\ncpu = 0.1\n[init]\ncommand = ["true"]')}`;
  const newWrites = {
    "[init]": `${withInit} --context ann`,
    "[[jobs]]": deploy("job.toml", 1, "", job),
    strip_prefix: deploy("route.toml", 1, ', path = "/a", strip_prefix = true'),
    "--trusted-proxy": "entrance open n1 --trusted-proxy 10.0.0.0/24",
    "--deadline": "node drain n3 --deadline 1m",
  };
  let [bundle, load]: [string, Load?] = [""];
  afterAll(() => load?.end());

  async function expectRefusal(line: string, key: string): Promise<void> {
    const refusal = await today(line, exit.rejected);
    for (const words of [key, "feature level 6"]) expect(refusal, line).toContain(words);
  }
  async function expectNoNewRelease(command: typeof before, release: number): Promise<void> {
    const output = await command(`${deploy("shop.toml", release)} -o json`);
    const { services } = JSON.parse(output.slice(0, output.lastIndexOf("}") + 1)) as DeployPlan;
    expect(services.map(({ action }) => action)).toEqual(["none"]);
  }

  it("obeys the present command, which names what is too new for it", async () => {
    const port = await freePort();
    const access = join(operator.folder, "ann.pem");
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`entrance open n1 --address 127.0.0.1 --http-port ${port} --https-port ${await freePort()} --proxy builtin`);
    await before(deploy("shop.toml", 1));
    load = new Load("web", [{ node: "n1", proxy: "builtin", port }], { perSecond: 10, longMs: 1_000 });
    for (const line of ["tenant set guests --instances 1", `operator add ann --tenant guests --file ${access}`])
      await today(line);
    const { current } = await operator.json<{ current: string }>("context", "list");
    for (const line of [`context import ${access} --name ann`, `context use ${current}`]) await today(line);
    for (const [key, line] of Object.entries(newWrites)) await expectRefusal(line, key);
    await expectNoNewRelease(today, 1);
  });

  it("is upgraded, releases, and writes nothing that the previous release cannot read", async () => {
    bundle = (await makeTestBundle(operator.folder, version)).file;
    await today(`cluster upgrade --yes --to ${bundle}`);
    await expectRefusal(newWrites["[init]"], "[init]");
    await today(deploy("shop.toml", 2));
    await today("backup trigger");
    await today("cluster upgrade --yes --back");
    await before("backup verify");
    await before("audit verify");
    await expectNoNewRelease(before, 2);
  });

  it("is finalized, and gives its old agents only what they can do", async () => {
    expect(await today(`cluster upgrade --yes --to ${bundle}`)).toMatch(/agent of n1 \(0\.5\.0\), n2 .*\n +next: .*--finalize/);
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({
      from: previous.featureLevel,
      featureLevel,
    });
    for (const command of [before, today]) await expectNoNewRelease(command, 2);
    expect(await today(newWrites.strip_prefix, exit.rejected)).toMatch(/agent of n1 has version 0\.5\.0.*strip_prefix/);
    expect(await today(newWrites["--trusted-proxy"], exit.rejected)).toMatch(/agent of n1 has version 0\.5\.0.*--trusted-proxy/);
    expect(await today(withInit, exit.notReady)).toMatch(/agent does not know .*\[init\]/);
    await today(deploy("shop.toml", 3, "", job));
    for (const line of ["apps list", "workload list", "service list", "entrance list", "events"]) await before(line);
  });

  it("upgrades its agents too, once it is finalized", async () => {
    expect(await today("cluster status")).toContain(`not at version ${version}: 3 of 3 agents`);
    expect(await today("cluster upgrade --yes")).toContain("3 agents by a restart on this computer");
    expect(await today("cluster status")).not.toContain("not at version");
  });

  it("has served its visitor throughout", async () => {
    const exchanges = (await load?.end()) ?? [];
    expect(exchanges.filter(({ lost }) => lost !== undefined)).toEqual([]);
    expect([...new Set(exchanges.flatMap((one) => one.version ?? []))]).toEqual([1, 2, 3]);
  });
});
