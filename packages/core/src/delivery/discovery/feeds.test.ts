import { expect, it } from "vitest";
import { memberOf, readyCluster } from "../../testing/rules-bench.ts";
import { RecordFeed, RemoveFeed, SetFeed } from "./commands.ts";
import type { ZoneTarget } from "./feed-target.ts";
import { feeds } from "./state.ts";

const target: ZoneTarget = {
  type: "dns",
  server: "10.0.0.53:53",
  zone: "example.org",
  domain: "aether.example.org",
  keyName: "aether",
  algorithm: "hmac-sha256",
  secret: "${secrets:dns/lan}",
  tenants: [],
};

it("a feed keeps its place, and gets only a secret of its own folder", () => {
  const bench = readyCluster(1);
  const set = (changes: Partial<ZoneTarget>) => bench.outcome(SetFeed.of("lan", { target: { ...target, ...changes } }));
  expect([set({ domain: "myexample.org" }), set({ tenants: ["nobody"] })]).toEqual(["invalid", "not_found"]);
  expect([set({}), set({ server: "10.0.0.54:53" }), set({ domain: "example.org" })]).toEqual([
    ["FeedSet"],
    ["FeedSet"],
    "conflict",
  ]);
  for (const secret of ["${secrets:bmc/password}", "hunter2"]) expect(() => set({ secret })).toThrow("secrets:dns/NAME");
});

it("a feed is forgotten only when the leader has cleaned up after the order to remove it", () => {
  const bench = readyCluster(1);
  const order = (): number => bench.world.get(feeds, "lan")?.row.order ?? 0;
  const record = (at: number, fault: string) => bench.outcome(RecordFeed.of("lan", { order: at, fault }), memberOf("n1"));
  bench.try(SetFeed.of("lan", { target }));
  const before = order();
  bench.try(RemoveFeed.of("lan", { force: false }));
  expect([record(before, ""), record(order(), "down"), record(order(), "down"), record(order(), "")]).toEqual([
    [],
    ["FeedObserved"],
    [],
    ["FeedRemoved"],
  ]);
});
