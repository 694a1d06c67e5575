import { setImmediate as turn } from "node:timers/promises";
import { expect, it } from "vitest";
import { leaseMs, stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { Entrance } from "./entrance.ts";
import type { EntrancePorts, ProxyProcess } from "./ports.ts";
import { routingOf } from "./testing/instance.ts";

/** A proxy that runs already, and takes a table only when the test lets it. */
function stage(instead: Partial<ProxyProcess> = {}, ports: Partial<EntrancePorts> = {}) {
  const leases = new Array<number>();
  const applying = new Array<() => void>();
  const entrance = new Entrance({
    node: "edge",
    clock: { now: () => 0, after: () => () => undefined },
    log: { info: () => undefined, warn: () => undefined },
    address: async () => "192.0.2.7",
    readSecret: async () => "",
    onChange: () => undefined,
    proxy: {
      running: () => "builtin",
      renew: (until) => void leases.push(until),
      apply: () => new Promise((resolve) => applying.push(() => resolve([]))),
      draining: async () => [],
      traffic: async () => [],
      start: async () => undefined,
      stop: async () => undefined,
      cut: async () => undefined,
      ...instead,
    },
    ...ports,
  });
  const obey = async (revision: number, settled = true, leaseUntil = leaseMs, opened = 1): Promise<void> => {
    const things = {
      "entrance/edge": { ...defaultSettings, closing: false, opened },
      "routing/shop": { ...routingOf([]), revision },
    };
    entrance.obey({
      view: { epoch: { generation: 1, index: revision }, things, refused: [] },
      carries: true,
      settled,
      leaseUntil,
    });
    await turn();
  };
  const finish = async (): Promise<void> => {
    applying.shift()?.();
    await turn();
  };
  const stateOf = (thing: string) => () => entrance.observe().states[thing];
  return { entrance, leases, applying, obey, finish, receipt: stateOf("routing/shop"), report: stateOf("entrance/edge") };
}

it("confirms a revision, and passes its lease on, only when the proxy has it", async () => {
  const { leases, obey, finish, receipt } = stage();
  await obey(1);
  expect([leases, receipt()]).toEqual([[], undefined]);
  await obey(2);
  await finish();
  expect(receipt()).toBeUndefined();
  await finish();
  expect(receipt()).toEqual({ revision: 2, draining: [] });
  // A second is left for the guard's look and its kill.
  expect(leases.map((until) => until > leaseMs && until < leaseMs + stopMs - 1_000)).toEqual([true, true]);
});

it("counts a proxy that is starting as running, so that no drain ends before it, and no more when its start has failed", async () => {
  const start = Promise.withResolvers<void>();
  const { entrance, obey } = stage({ running: () => null, start: () => start.promise });
  await obey(1);
  expect(entrance.observe().running).toEqual(["entrance/edge"]);
  start.reject(new Error("the port is taken"));
  await turn();
  expect(entrance.observe().running).toEqual([]);
});

it("leaves a running proxy its table while the view is not settled, and confirms nothing", async () => {
  const { leases, applying, obey, receipt } = stage();
  await obey(1, false);
  expect([leases.length, applying, receipt()]).toEqual([1, [], undefined]);
});

it("names the missing lease, not the last words of a proxy that its guard has ended", async () => {
  let runs = true;
  const { obey, report } = stage({
    running: () => (runs ? "builtin" : null),
    apply: () => {
      runs = false;
      return Promise.reject(new Error("read ECONNRESET"));
    },
  });
  await obey(1, true, 0);
  await obey(1, true, 0);
  expect(report()).toMatchObject({ phase: "waiting", message: "it has no lease" });
});

it("tries at once when it is opened again, and does not report the earlier failure", async () => {
  let starts = 0;
  const { obey, report } = stage({ running: () => null, start: () => Promise.reject(new Error(`failure ${++starts}`)) });
  await obey(1);
  await obey(2);
  expect(report()).toMatchObject({ message: "failure 1" });
  await obey(3, true, leaseMs, 3);
  expect(report()).toMatchObject({ message: "failure 2" });
});

it.each([
  { stage: "has no router", hasRouter: false, path: "open", waitedMs: 0, starts: 0 },
  { stage: "has not tried its tunnel", hasRouter: true, path: "unknown", waitedMs: 0, starts: 0 },
  { stage: "has an open tunnel", hasRouter: true, path: "open", waitedMs: 0, starts: 1 },
  { stage: "has waited long for a router", hasRouter: false, path: "open", waitedMs: 15_000, starts: 1 },
] as const)("a new entrance that $stage starts $starts proxies", async ({ hasRouter, path, waitedMs, starts }) => {
  let now = 0;
  let started = 0;
  const { entrance, report } = stage(
    { running: () => (started > 0 ? "builtin" : null), start: async () => void started++, apply: async () => [] },
    {
      clock: { now: () => now, after: () => () => undefined },
      network: { pathTo: () => path, onPathChange: () => undefined, setEnvironment: async () => undefined } as never,
    },
  );
  const instances = [{ id: "shop.0", host: "192.0.2.2", port: 20_000, address: "10.112.2.10" }];
  const things = {
    "cluster/test": { network: { mode: "enforcing" } },
    "network-node/edge": { blocks: ["10.112.1.0"], ...(hasRouter && { keys: {} }) },
    "entrance/edge": { ...defaultSettings, closing: false, opened: 1, lasting: true },
    "routing/shop": { ...routingOf([{ name: "r1", weight: 10_000, instances }]), revision: 1 },
  };
  for (now of [0, waitedMs]) {
    entrance.obey({
      view: { epoch: { generation: 1, index: 1 }, things, refused: [] },
      carries: true,
      settled: true,
      leaseUntil: 1e6,
    });
    await import("./private-paths.ts");
    for (let turns = 0; turns < 5; turns++) await turn();
  }
  expect(started).toBe(starts);
  expect(report()).toMatchObject(starts === 0 ? { phase: "waiting", message: "its tunnels are opening" } : { phase: "serving" });
});

it("does not go through its view at a poll that finds nothing changed", async () => {
  let poll = (): void => undefined;
  const after = (_ms: number, wake: () => void) => {
    poll = wake;
    return () => undefined;
  };
  let questions = 0;
  const draining = async () => {
    questions++;
    return [];
  };
  const { entrance, receipt } = stage({ apply: async () => [], draining }, { clock: { now: () => 0, after } });
  let listings = 0;
  const ownKeys = (target: object) => {
    listings++;
    return Reflect.ownKeys(target);
  };
  const all = { "entrance/edge": { ...defaultSettings, closing: false }, "routing/shop": { ...routingOf([]), revision: 1 } };
  const view = { epoch: { generation: 1, index: 1 }, things: new Proxy<typeof all>(all, { ownKeys }), refused: [] };
  entrance.obey({ view, carries: true, settled: true, leaseUntil: leaseMs });
  await turn();
  listings = 0;
  poll();
  await turn();
  expect({ questions, listings }).toEqual({ questions: 2, listings: 0 });
  expect(receipt()).toEqual({ revision: 1, draining: [] });
});
