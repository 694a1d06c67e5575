/** A workload that writes to a folder of its node. Every node of these clusters has a folder of that name. */
import type { PlacementMade, PlacementReported } from "@aether/core/internal/workloads/placement/events";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { servingSite } from "../../delivery/deployments/testing/site.ts";
import { Market, memory } from "./testing/market.ts";

const imageOf = (release: number) => ({ reference: `example.org/db@sha256:${String(release).repeat(64)}` });
const mounting = (source: string, readOnly = false) =>
  ({ kind: "container", image: imageOf(1), mounts: [{ source, path: "/data", readOnly }], ...memory(6) }) as const;
const writer = mounting("/srv/db");

/** db runs on a2, and a1 would win any auction. */
async function site(...spec: Parameters<typeof specOf>): Promise<Market> {
  const market = new Market("a2");
  await market.run("db", ...spec);
  market.join("a1", { memoryBytes: { total: 100 * GiB, outside: 0 } });
  return market;
}

it("an update and a new start find the files that it has written", async () => {
  const market = await site({}, writer);
  await market.run("db", {}, { ...writer, image: imageOf(2) });
  await market.order("StopWorkload", "db");
  await market.order("StartWorkload", "db");
  expect(market.where("db")).toEqual(["a2 running"]);
  const made = market.events("PlacementMade") as readonly (typeof PlacementMade.Type)[];
  expect(made.map(({ node }) => node)).toEqual(["a2", "a2", "a2"]);
});

it("a drain stops it until the node is back on duty", async () => {
  const market = await site({}, writer);
  await market.order("DrainAgent", "a2");
  expect(market.why("db")).toEqual([expect.stringMatching(/stays on a2.*undrain a2.*\/srv\/db.*shared_mounts = true/)]);
  await market.order("UndrainAgent", "a2");
  expect(market.where("db")).toEqual(["a2 running"]);
});

it("it waits for its lost node, even a fenced one, until that is given up", async () => {
  const market = await site({}, writer);
  await market.contact("a2", "lost");
  await market.pass(120_000);
  await market.order("ConfirmFence", "a2", { because: "unplugged" });
  expect(market.where("db")).not.toContain("a1 running");
  expect(market.why("db")?.[0]).toContain("aether node shutdown a2 --force");
  await market.order("ShutDownAgent", "a2", { force: true, reason: "closed" });
  expect(market.where("db")).toEqual(["a1 running"]);
});

it("only a list of other nodes moves it", async () => {
  const market = await site({}, writer);
  expect(() => market.must("MovePlacement", market.show("db").instances[0]?.placement ?? "")).toThrow("cannot move");
  await market.run("db", { constraints: { ...specOf().constraints, nodes: ["a1"] } }, writer);
  expect(market.where("db")).toEqual(["a1 running"]);
});

it("scaling down does not remove its node", async () => {
  const market = new Market();
  market.must("ScaleAgents", "test", { count: 2 });
  market.join("a2");
  await market.run("db", {}, writer);
  market.join("a1");
  expect(market.try({ type: "ScaleAgents", id: "test", count: 1 })).toMatchObject({ answer: { surplus: ["a1"] } });
  expect(() => market.must("ScaleAgents", "test", { count: 0 })).toThrow("a2 runs a workload that stays there");
});

it.each([
  ["that it only reads", {}, mounting("/srv/db", true)],
  ["that holds no lasting data", {}, mounting("/var/run/dbus")],
  ["that all nodes share", { sharedMounts: true }, writer],
] as const)("a folder %s does not keep it on its node", async (_, spec, template) => {
  const market = await site(spec, template);
  await market.order("DrainAgent", "a2");
  expect(market.where("db")).toEqual(["a1 running"]);
});

it.each([
  ["", 1],
  ["shared_mounts = true", 2],
])("with the keys '%s', at most %i of a service's releases write to the folder at once", async (keys, most) => {
  const blueprint = (release: number) =>
    `[[services]]\nname = "db"\nimage = "${imageOf(release).reference}"\n${keys}\n` +
    'mounts = [{ source = "/srv/db", path = "/data" }]\n';
  const cluster = await servingSite(blueprint(1));
  await cluster.deploy(blueprint(2));
  await cluster.pass(60_000);
  const running = new Set<string>();
  const counts = cluster.entries.flat().map((event) => {
    if (event.type === "PlacementMade") running.add(event.id);
    if (event.type === "PlacementReported" && (event as typeof PlacementReported.Type).state.phase === "stopped")
      running.delete(event.id);
    return running.size;
  });
  expect([cluster.won.length, Math.max(...counts)]).toEqual([2, most]);
});
