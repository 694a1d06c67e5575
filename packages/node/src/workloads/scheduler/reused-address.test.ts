/** A lost node still routes to the IP addresses that it knew. Whoever has one of them now gets no work. */
import { staleRouterTo } from "@aether/core/internal/cluster/agent/port-reuse-horizon";
import { beforeEach, expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const host = "192.0.2.20";
const gone = { force: true, reason: "gone" };
let m: Market;

function joinAt(name: string, at: string): void {
  m.join(name);
  m.reportAgent(name, { host: at });
}

beforeEach(() => {
  m = new Market();
  joinAt("edge", "192.0.2.10");
  joinAt("old", host);
});

it.each(["new", "old"])("the node %s waits at a removed node's address until the lost entrance is back", async (name) => {
  for (const lost of ["edge", "old"]) await m.contact(lost, "lost");
  await m.order("ShutDownAgent", "old", gone);
  joinAt(name, host);
  await m.run("web");
  expect(m.where("web")).toEqual([]);
  await m.order("DrainAgent", "edge");
  await m.contact("edge", "reachable");
  expect(m.where("web")).toEqual([`${name} running`]);
});

it("so does one at the address of a node that has moved, or is lost itself; but no neighbour on the same computer", async () => {
  joinAt("neighbour", host);
  joinAt("mover", "192.0.2.30");
  for (const lost of ["edge", "old"]) await m.contact(lost, "lost");
  m.reportAgent("mover", { host: "192.0.2.31" });
  joinAt("after-mover", "192.0.2.30");
  joinAt("after-old", host);
  const routers = () => ["neighbour", "mover", "after-mover", "after-old"].map((name) => staleRouterTo(m.world, name));
  expect(routers()).toEqual([undefined, undefined, "edge", "edge"]);
  for (const lost of ["edge", "old"]) await m.order("ShutDownAgent", lost, gone);
  expect(routers()).toEqual([undefined, undefined, undefined, undefined]);
});

it("a node that was lost only after the removal has no route there", async () => {
  await m.contact("old", "lost");
  await m.order("ShutDownAgent", "old", gone);
  await m.contact("edge", "lost");
  joinAt("new", host);
  await m.run("web");
  expect(m.where("web")).toEqual(["new running"]);
});
