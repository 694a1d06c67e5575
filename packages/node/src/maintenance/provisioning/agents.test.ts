import { fail } from "effect/Effect";
import { value as reveal } from "effect/Redacted";
import { describe, expect, it } from "vitest";
import type { CloudError } from "@aether/cloud/internal/contract/provider";
import { parseToken } from "@aether/core/internal/cluster/agent-protocol/token";
import {
  enrolledWithinMs,
  openIntentsMax,
  planNodes,
  runningWithinMs,
} from "@aether/core/internal/maintenance/provisioning/plan";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { secretHash } from "../../agent/link/keys.ts";
import { makeJoins } from "../../cluster/enrollment/joins.ts";
import { cluster, joinsGiven, type FleetWorld } from "./testing/fleet-world.ts";
import { hetzner, nodesAt, settle, vendors, worldOf } from "./testing/vendors.ts";
import { ask } from "../../cluster/provider/ask.ts";
import { atOnce } from "./executor.ts";

const scale = (world: FleetWorld, count: number) => world.submitAs({ type: "ScaleAgents", id: cluster.name, count });
const shutDown = (world: FleetWorld, id: string) => world.submitAs({ type: "ShutDownAgent", id, force: true, reason: "test" });
const members = ["n1", "n2", "n3"];

describe.each(vendors)("the machines of agents at %s", (_name, vendorOf, zones) => {
  it("are made, stay while their lost agent is not fenced, and go when it has left or is revoked", async () => {
    const world = await worldOf(vendorOf(1), zones);
    const leader = world.executor(1);
    scale(world, 2);
    await settle(world, leader, 20);
    expect([world.joinAgent("a1"), world.joinAgent("a2")]).toEqual([true, true]);
    for (const contact of ["suspected", "lost"])
      world.submitAs({ type: "RecordAgentContact", id: "a1", contact, names: ["a1"], asOf: world.world.index });
    await settle(world, leader, 20);
    expect(nodesAt(world.vendor)).toEqual(["a1", "a2", ...members]);
    expect(world.rowOf("a1")).toMatchObject({ state: "enrolled", attempt: 1 });
    shutDown(world, "a1");
    world.submitAs({ type: "RevokeAgent", id: "a2" });
    await settle(world, leader, 20);
    expect(nodesAt(world.vendor)).toEqual(members);
  });

  it("are found again by the next leader, although the members have changed", async () => {
    const world = await worldOf(vendorOf(2), zones);
    scale(world, 1);
    await world.executor(1).poll();
    const intent = world.rowOf("a1");
    if (intent?.state !== "wanted") throw new Error("the first look writes the intent");
    await ask(world.vendor.client().compute.ensure(world.joins.specOf(intent)), new AbortController().signal);
    expect(world.submitAs({ type: "RejoinNode", id: "n3", member: 3, verdict: "wiped", address: "10.0.0.77:7600" }).ok).toBe(
      true,
    );
    world.leader = 2;
    world.term = 2;
    await settle(world, world.executor(2), 20);
    expect(world.rowOf("a1")).toMatchObject({ state: "running", attempt: 1 });
    expect(world.vendor.made()).toBe(4);
  });
});

describe("the machine of an agent", () => {
  it("gets a token and the members' addresses, and neither a secret of theirs nor their identity", async () => {
    const given = joinsGiven({ ...hetzner(1).machine, identity: "aether-node" }, (zone) => zone);
    const joins = await makeJoins(given);
    const who = { node: "a1", attempt: 1, zone: "fsn1", size: "cx23" };
    const { machine, userData } = joins.specOf({ ...who, agent: { join: ["10.0.0.1:8600", "[2001:db8::1]:8600"] } });
    expect([joins.specOf(who).machine?.identity, machine?.identity]).toEqual(["aether-node", undefined]);
    const text = reveal(userData);
    expect(text).toContain("AETHER_JOIN=10.0.0.1:8600,[2001:db8::1]:8600");
    expect(secretHash(parseToken(/aether1[.\w]+/.exec(text)?.[0] ?? "")?.secret ?? "")).toBe(joins.agentTokenHash(who));
    for (const secret of [given.secret, joins.joinFileOf(who).token]) expect(text).not.toContain(reveal(secret));
  });

  it("is replaced twice when nobody joins, then waits for an operator; the tokens of those before are void", async () => {
    const world = await worldOf(hetzner(3), ["fsn1"]);
    const leader = world.executor(1);
    scale(world, 1);
    for (let round = 0; round < 5; round++) {
      await settle(world, leader, 20);
      world.vendor.clock.advance(enrolledWithinMs);
    }
    expect(world.rowOf("a1")).toMatchObject({ state: "gone", attempt: 3, held: true });
    expect(nodesAt(world.vendor)).toEqual(members);
    world.submitAs({ type: "RetryInstance", id: "a1" });
    await settle(world, leader, 20);
    expect([world.joinAgent("a1", 3), world.joinAgent("a1", 4)]).toEqual([false, true]);
  });

  it("is not made, or cannot join, when a mistyped count is taken back", async () => {
    const world = await worldOf(hetzner(4), ["fsn1"]);
    const leader = world.executor(1);
    scale(world, 500);
    await leader.poll();
    for (let n = 1; n <= 500; n++) shutDown(world, `a${n}`);
    expect([world.rowOf("a1")?.state, world.joinAgent("a1")]).toEqual(["wanted", false]);
    await settle(world, leader, 20);
    expect(world.vendor.made()).toBeLessThanOrEqual(3 + openIntentsMax);
    expect(nodesAt(world.vendor)).toEqual(members);
  });

  it("is made for each of many, evenly over the zones, and then needs no further pass", async () => {
    const world = await worldOf(hetzner(5), ["fsn1", "nbg1"]);
    const leader = world.executor(1);
    const names = Array.from({ length: 70 }, (_, at) => `a${at + 1}`);
    scale(world, names.length);
    await settle(world, leader, 20);
    expect(names.filter((name) => !world.joinAgent(name))).toEqual([]);
    await settle(world, leader, 3);
    expect(names.filter((name) => world.rowOf(name)?.zone === "fsn1")).toHaveLength(35);
    const facts = { world: world.world, seen: new Map(), leadingSince: 0 };
    expect(planNodes(facts, world.settings, world.vendor.clock.now(), names.toSorted())).toEqual(
      names.toSorted().map((node) => ({ node, act: null, nextAt: Infinity })),
    );
  });
});

describe("while the vendor does not show an agent's machine", () => {
  async function unseen(state: "accepted" | "running", _tag: "Transient" | "Auth") {
    const world = await worldOf(hetzner(6), ["fsn1"]);
    const client = world.vendor.client();
    const outage = { isOver: false };
    const get: typeof client.compute.get = (id) =>
      outage.isOver || world.rowOf("a1")?.state !== state
        ? client.compute.get(id)
        : fail({ _tag, provider: "hetzner", op: "get", message: "no" } as CloudError);
    const leader = world.executor(1, undefined, undefined, { ...client, compute: { ...client.compute, get } });
    scale(world, 1);
    await settle(world, leader, 20);
    expect([world.rowOf("a1")?.state, world.joinAgent("a1")]).toEqual([state, true]);
    return { world, leader, outage };
  }

  it("it stays if its agent has joined", async () => {
    const { world, leader, outage } = await unseen("accepted", "Transient");
    world.vendor.clock.advance(runningWithinMs);
    await settle(world, leader, 5);
    expect(nodesAt(world.vendor)).toContain("a1");
    const removal = { type: "RemoveInstance", id: "a1", attempt: 1, instance: world.rowOf("a1")?.id, why: "planned before" };
    expect(world.submitAs(removal)).toMatchObject({ rejection: { reason: "stale" } });
    outage.isOver = true;
    await settle(world, leader, 20);
    expect(world.rowOf("a1")).toMatchObject({ state: "enrolled", attempt: 1 });
  });

  it("a condition is raised, and is resolved although that machine needs no further call", async () => {
    const { world, leader } = await unseen("running", "Auth");
    expect(conditionsOf(world.world).troubles).toMatchObject([{ tag: "Auth" }]);
    scale(world, 2);
    await settle(world, leader, 20);
    expect(conditionsOf(world.world).troubles).toEqual([]);
  });
});

it("a member's call does not wait behind those of agents", async () => {
  const world = await worldOf(hetzner(7), ["fsn1"]);
  const client = world.vendor.client();
  const asked: string[] = [];
  const ensure: typeof client.compute.ensure = (spec) => (asked.push(spec.name), client.compute.ensure(spec));
  const leader = world.executor(1, undefined, undefined, { ...client, compute: { ...client.compute, ensure } });
  scale(world, 20);
  await leader.poll();
  world.submitAs({ type: "ScaleCluster", id: cluster.name, size: 4 });
  await leader.poll();
  await settle(world, leader, 2);
  expect(asked.slice(0, 2 * atOnce)).toContain("n4");
});
