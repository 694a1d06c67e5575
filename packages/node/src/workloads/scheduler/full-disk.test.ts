import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const volumes = [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const];

it("a node with a full disk keeps its instances, and gets new ones only when it has room again", async () => {
  const m = new Market("a1");
  await m.run("db", {}, { volumes });
  await m.run("cache");
  m.reportAgent("a1", { warnings: [{ name: "disk-full", why: "no space" }] });
  await m.run("web");
  await m.run("logs", { type: "daemon" });
  expect([m.where("db"), m.where("cache"), m.where("logs")]).toEqual([["a1 running"], ["a1 running"], []]);
  expect(m.why("web")).toEqual(["disk-full: 1 node has a full disk (a1)"]);
  m.reportAgent("a1");
  await m.pass();
  expect([m.where("web"), m.where("logs")]).toEqual([["a1 running"], ["a1 running"]]);
});
