import { expect, it } from "vitest";
import { makeHetznerWorld } from "@aether/cloud/internal/testing/hetzner/world";
import { shownEntrances } from "@aether/core/internal/delivery/ingress/routes";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { balancers } from "@aether/core/internal/delivery/ingress/state";
import { findDeregistrationEnd } from "@aether/core/internal/cluster/agent/drain";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { entranceBalancers } from "./entrance-balancer.ts";
import { cluster } from "./testing/fleet-world.ts";
import { hetzner, settle, worldOf } from "./testing/vendors.ts";

it("a cloud's load balancer holds the entrances on duty that name it, and none at the end", async () => {
  const vendorWorld = makeHetznerWorld();
  const { fake, clock } = vendorWorld;
  const world = await worldOf(
    { ...hetzner(1), clock, client: (plan) => vendorWorld.client(plan), isRunning: (id) => fake.isRunning(Number(id)) },
    ["fsn1"],
  );
  const { id } = fake.addBalancer("front");
  world.tasks = ({ loadBalancers, name: provider }, member) => [
    entranceBalancers({
      cluster: cluster.name,
      provider,
      loadBalancers,
      membersBalancer: "api",
      world: world.world,
      submit: (command) => Promise.resolve(world.submit(command, member)),
      now: clock.now,
    }),
  ];
  const leader = world.executor(1);
  const after = async (
    command: { type: string; id: string },
    role: "operator" | "member" = "operator",
  ): Promise<readonly string[]> => {
    expect(role === "member" ? world.submitAs(command, { name: "n1", role }) : world.submitAs(command)).toMatchObject({
      ok: true,
    });
    await settle(world, leader, 6);
    const behind = fake.balancers.get(id)?.targets.map(({ server }) => String(server.id));
    return ["n1", "a1", "a2"].filter((node) => behind?.includes(world.rowOf(node)?.id ?? ""));
  };
  const open = (node: string, ...loadBalancers: string[]) => ({
    type: "OpenEntrance",
    id: node,
    settings: { ...defaultSettings, loadBalancers },
  });
  world.submitAs({ type: "ScaleAgents", id: cluster.name, count: 2 });
  await settle(world, leader, 20);
  for (const name of ["a1", "a2"]) {
    world.joinAgent(name);
    const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null };
    const stamp = { epoch: { generation: 1, index: world.world.index }, boot: "boot", sequence: 1 };
    world.submitAs({ type: "ReportAgent", id: name, stamp, state }, { name, role: "agent" });
  }
  const serve = async (name: string, boot = "boot", ...named: string[]): Promise<readonly string[]> => {
    const stamp = { epoch: { generation: 1, index: world.world.index }, boot, sequence: 2 };
    const state = { phase: "serving", proxy: "builtin", host: "10.0.1.1", message: "" };
    expect(world.submitAs({ type: "ReportEntrance", id: name, stamp, state }, { name, role: "agent" })).toMatchObject({
      ok: true,
    });
    return after(open(name, ...(named.length > 0 ? named : ["front"])));
  };
  expect(await after(open("a1", "front"))).toEqual([]);
  expect(await serve("a1")).toEqual(["a1"]);
  expect(await after(open("a2", "front"))).toEqual(["a1"]);
  expect(await serve("a2", "of-the-former-machine")).toEqual(["a1"]);
  expect(await serve("a2")).toEqual(["a1", "a2"]);
  const contact = (node: string, to: string) =>
    after({ type: "RecordAgentContact", id: node, ...{ contact: to, names: [node], asOf: world.world.index } }, "member");
  const seen = [];
  for (const to of ["suspected", "lost", "reachable"]) seen.push(await contact("a1", to), await contact("a2", to));
  expect(seen.map((nodes) => nodes.join())).toEqual(["a1,a2", "a1,a2", "a2", "a1,a2", "a1", "a1,a2"]);

  // The proxy of a node without instances runs on until the load balancer has let go of it, or for 30 s if the vendor does not answer.
  world.submitAs({ type: "DrainAgent", id: "a1" });
  expect(world.world.get(agents, "a1")?.row.evacuating).toBe(true);
  expect(findDeregistrationEnd(world.world, "a1")).toBe(clock.now() + 30_000);
  expect(await after({ type: "DrainAgent", id: "a1" })).toEqual(["a2"]);
  expect(findDeregistrationEnd(world.world, "a1")).toBe((world.world.get(balancers, "front")?.at ?? 0) + 5_000);

  expect(await after(open("a2", "api", "absent"))).toEqual([]);
  expect(await serve("a2", "boot", "api", "absent")).toEqual([]);
  expect(shownEntrances(world.world)[1]?.message).toMatch(/api: it is the members' load balancer.*; load balancer absent: ./);
  await after({ type: "CloseEntrance", id: "a2" });
  clock.advance(120_000);
  await settle(world, leader, 6);
  expect([world.world.count(balancers), fake.violations]).toEqual([0, []]);
});
