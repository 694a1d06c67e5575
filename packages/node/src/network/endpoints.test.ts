/** What the leader tells nodes of instances with private addresses. */
import type { Probe } from "@aether/core/internal/delivery/discovery/probe";
import { addresses, endpoints } from "@aether/core/internal/delivery/discovery/state";
import { servingInstances } from "@aether/core/internal/delivery/routing/instances";
import { groupsOf } from "@aether/core/internal/network/address/membership";
import { expect, it } from "vitest";
import { makeLog } from "../base/process/log.ts";
import type { Question } from "../cluster/agent-sessions/questions.ts";
import { Runner } from "../cluster/runner/runner.ts";
import { addressController } from "../delivery/dns/address-controller.ts";
import { endpointController } from "../delivery/dns/endpoint-controller.ts";
import { Market } from "../workloads/scheduler/testing/market.ts";
import { NetworkBench } from "./testing/network-bench.ts";

const on = (node: string) => ({ constraints: { pool: "default", classes: [], nodes: [node], labels: {}, notLabels: {} } });
const sql = { ports: [{ name: "sql", protocol: "tcp" as const }] };

/** `db` runs on c with the link "host", and its user on d. */
async function start(mode: "counting" | "enforcing") {
  const market = new Market("a", "b", "c", "d");
  const bench = await new NetworkBench(market).start({ mode });
  const { store, clock, world } = market;
  const silent = new Set<string>();
  const tunnel = { answers: true, witnesses: new Set<string>() };
  async function askAgents({ names, body }: Question) {
    const { targets } = body as Probe;
    if (targets.length > 0) for (const name of names) tunnel.witnesses.add(name);
    const reached = targets.map((target) => "peer" in target && tunnel.answers);
    return names.flatMap((name) => (silent.has(name) ? [] : { name, body: { reached } }));
  }
  const log = makeLog(
    (line) => market.logged.push(line),
    () => new Date(0),
  );
  void new Runner([endpointController({ askAgents, timers: clock, log }), addressController], {
    node: "n1",
    store,
    timers: clock,
    clock,
    log,
  });
  market.box("c").reports = { host: "192.0.2.3", ports: [{ name: "sql", port: 20_000 }], link: "host" };
  await market.run("db", on("c"), { ...sql, uses: ["cache"] });
  await market.run("web", on("d"), { uses: ["db"] });
  await market.pass(500);
  return { bench, market, silent, tunnel, endpoint: () => world.get(endpoints, bench.placement("db").id)?.row };
}

it("an endpoint and a routing's instance have the private address, and the endpoint leaves the broadcast when enforcing", async () => {
  const { bench, market, endpoint } = await start("enforcing");
  const address = bench.address("db")?.id;
  expect(endpoint()).toMatchObject({ host: "192.0.2.3", address, isPrivate: true });
  expect(endpoint()?.groups).toEqual(["service:/db", "workload:/db", "node:c"]);
  expect(servingInstances(market.world, "db")).toMatchObject([{ host: "192.0.2.3", port: 20_000, address }]);
  expect(bench.configure({ mode: "counting" })).toBe("accepted");
  await market.pass(500);
  expect([endpoint()?.address, endpoint()?.isPrivate]).toEqual([address, undefined]);
});

it("a service without ports or users has a lasting address only while the network is on", async () => {
  const { bench, market } = await start("counting");
  expect(market.world.get(addresses, "web")?.row.ports).toEqual([]);
  expect(bench.configure({ mode: "off" })).toBe("accepted");
  await market.pass(1_000);
  expect(Array.from(market.world.all(addresses), ({ id }) => id)).toEqual(["db"]);
});

it("a silent node's instances stay listed while its peers reach its tunnel", async () => {
  const { market, silent, tunnel, endpoint } = await start("enforcing");
  silent.add("c");
  await market.pass(4_000);
  expect([endpoint() !== undefined, [...tunnel.witnesses]]).toEqual([true, ["d"]]);
  tunnel.answers = false;
  await market.pass(4_000);
  expect(endpoint()).toBeUndefined();
});

it("those that only wait for a service learn when it is ready, and get no way to it", async () => {
  const { market } = await start("enforcing");
  const isReady = () => market.world.get(addresses, "queue")?.row.isReady;
  market.box("a").reports = { health: "unknown" };
  await market.run("queue", on("a"), sql);
  await market.run("proxy", on("b"), {
    kind: "container",
    image: { reference: `docker.io/library/nginx@sha256:${"a".repeat(64)}` },
    waitFor: ["queue"],
    container: { networks: ["front"] },
  });
  await market.pass(500);
  expect(isReady()).toBeUndefined();
  market.box("a").reports = { health: "healthy" };
  await market.pass(500);
  expect(isReady()).toBe(true);
  expect(groupsOf(market.world, { workload: "proxy", revision: 1 }).groups).toEqual(["service:/proxy", "workload:/proxy"]);
});
