import { expect, it } from "vitest";
import type { View } from "../../ports.ts";
import { PasswordCache } from "./password-cache.ts";
import type { EntrancePorts } from "./ports.ts";
import { PreparedRoutings } from "./prepared-routings.ts";
import { PrivatePaths } from "./private-paths.ts";
import { routingOf } from "./testing/instance.ts";

const viewOf = (): View => ({ epoch: { generation: 1, index: 1 }, things: { "routing/shop": routingOf([]) }, refused: [] });

it("prepares the routings once while nothing changes", () => {
  let now = 0;
  const ports = { clock: { now: () => now } } as EntrancePorts;
  const prepared = new PreparedRoutings(ports, new PasswordCache(ports, () => undefined));
  let view = viewOf();
  let last = prepared.of(view, undefined, false).forProxy;
  const isPreparedAgain = (isStale = false): boolean => {
    const before = last;
    last = prepared.of(view, undefined, isStale).forProxy;
    return last !== before;
  };
  expect(isPreparedAgain()).toBe(false);
  view = viewOf();
  expect([isPreparedAgain(), isPreparedAgain()]).toEqual([true, false]);
  prepared.forget();
  expect([isPreparedAgain(), isPreparedAgain()]).toEqual([true, false]);
  now += 5_000;
  expect(isPreparedAgain()).toBe(false);
  expect([isPreparedAgain(true), isPreparedAgain(true), isPreparedAgain()]).toEqual([true, true, true]);
});

it("notices within 5 s that a path has changed without notice", () => {
  let now = 0;
  const ports = { clock: { now: () => now } } as EntrancePorts;
  const prepared = new PreparedRoutings(ports, new PasswordCache(ports, () => undefined));
  const instances = [{ id: "web", host: "192.0.2.2", port: 20_000, address: "10.112.2.10" }];
  const things = {
    "cluster/test": { network: { mode: "enforcing" } },
    "network-node/edge": { blocks: ["10.112.1.0"], keys: {} },
    "routing/shop": routingOf([{ name: "r1", weight: 10_000, instances }]),
  };
  const view = { ...viewOf(), things };
  let state: "open" | "unknown" = "open";
  const paths = new PrivatePaths(view, "edge", { pathTo: () => state, tunnels: undefined });
  const { forProxy } = prepared.of(view, paths, false);
  now += 5_000;
  expect(prepared.of(view, paths, false).forProxy).toBe(forProxy);
  state = "unknown";
  now += 5_000;
  expect([...prepared.of(view, paths, false).untried]).toEqual(["shop"]);
});
