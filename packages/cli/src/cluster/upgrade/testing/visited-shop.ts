/** An application that a cluster of an earlier release serves to a visitor, all through its upgrade. */
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { Load } from "../../../delivery/deploy/testing/load.ts";
import type { earlierCluster } from "../../../testing/earlier-cluster.ts";

const shop = join(import.meta.dirname, "../../../../../../fixtures/applications/shop/shop.mjs");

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

/** Call it in a `describe`, with whose end the visitor leaves. */
export function visitedShop({ operator, before, written }: ReturnType<typeof earlierCluster>) {
  const deploy = (release: number): string => `deploy ${written("shop.toml", blueprintText(release))}`;
  let load: Load | undefined;
  afterAll(() => load?.end());

  /** The earlier release makes the cluster, and deploys release 1. */
  async function open(): Promise<void> {
    const port = await freePort();
    await before(`cluster bootstrap --config ${operator.file}`);
    await before(`ingress open n1 --address 127.0.0.1 --http-port ${port} --https-port ${await freePort()} --proxy builtin`);
    await before(deploy(1));
    load = new Load("web", [{ node: "n1", proxy: "builtin", port }], { perSecond: 10, longMs: 1_000 });
  }

  async function expectNoNewRelease(command: typeof before, release: number): Promise<void> {
    const output = await command(`${deploy(release)} -o json`);
    const { services } = JSON.parse(output.slice(0, output.lastIndexOf("}") + 1)) as DeployPlan;
    expect(services.map(({ action }) => action)).toEqual(["none"]);
  }

  /** Ends the visits. None may be lost. */
  async function expectServed(releases: readonly number[]): Promise<void> {
    const exchanges = (await load?.end()) ?? [];
    expect(exchanges.filter(({ lost }) => lost !== undefined)).toEqual([]);
    expect([...new Set(exchanges.flatMap((one) => one.version ?? []))]).toEqual(releases);
  }

  return { deploy, open, expectNoNewRelease, expectServed };
}
