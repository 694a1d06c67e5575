import { windowMs } from "@aether/core/internal/maintenance/provisioning/plan";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { value as reveal } from "effect/Redacted";
import { describe, expect, it } from "vitest";
import { aws, hetzner, nodesAt, onDuty, settle, turn, vendors, worldOf } from "./testing/vendors.ts";
import { runFences } from "./testing/fleet-fences.ts";
import type { FleetWorld } from "./testing/fleet-world.ts";
import type { SteppedLeader } from "./testing/stepped-leader.ts";

/** Until the node's first machine is given up. */
async function replace(world: FleetWorld, executor: SteppedLeader, node: string): Promise<void> {
  for (let looks = 0; looks < 200 && world.rowOf(node)?.attempt === 1; looks += 1) {
    await settle(world, executor, 1);
    await runFences(world);
  }
  expect(world.rowOf(node)?.attempt).toBe(2);
}

describe.each(vendors)("the leader's executor on %s", (_, vendorOf, zones) => {
  it("scales up and down, and calls nobody while all is as wanted", async () => {
    const vendor = vendorOf(1);
    const world = await worldOf(vendor, zones);
    let calls = 0;
    const executor = world.executor(1, () => ((calls += 1), undefined));
    await settle(world, executor, 10);
    expect(calls).toBe(0);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 5 });
    await settle(world, executor, 30);
    expect(onDuty(world)).toEqual(["n1", "n2", "n3", "n4", "n5"].map((name) => `${name} on-duty reachable`));
    expect(nodesAt(vendor)).toEqual(["n1", "n2", "n3", "n4", "n5"]);
    for (const name of ["n4", "n5"]) {
      const { member } = world.nodes().find((one) => one.name === name) ?? { member: 0 };
      world.submitAs({ type: "ShutDownNode", id: name, force: true, reason: "test" });
      world.submitAs({ type: "RecordNodeLeft", id: name, member });
    }
    await settle(world, executor, 30);
    expect(nodesAt(vendor)).toEqual(["n1", "n2", "n3"]);
    expect(world.nodes()).toHaveLength(3);
    expect(world.rowOf("n4")).toMatchObject({ state: "gone", attempt: 1 });
  });

  it("replaces the machine that was destroyed, and the one that is cut off only after it is stopped", async () => {
    const vendor = vendorOf(2);
    const world = await worldOf(vendor, zones);
    const executor = world.executor(1);
    vendor.destroy("n2");
    await settle(world, executor);
    expect(world.rowOf("n2")).toMatchObject({ attempt: 2, state: "enrolled" });
    world.cutOff.add("n3");
    await replace(world, executor, "n3");
    world.cutOff.clear();
    await settle(world, executor);
    expect(world.rowOf("n3")).toMatchObject({ attempt: 2, state: "enrolled" });
    expect(onDuty(world)).toEqual(["n1", "n2", "n3"].map((name) => `${name} on-duty reachable`));
    expect([nodesAt(vendor), vendor.made()]).toEqual([["n1", "n2", "n3"], 5]);
    const stop = world.lines.findIndex((line) => line.includes("ReplaceFencedMachine"));
    expect(stop).toBeGreaterThan(-1);
    expect(world.lines.slice(stop).some((line) => line.includes("WantInstance id=n3"))).toBe(true);
  });
});

describe("a leader's executor", () => {
  it("leaves the machine of a lost node alone while its daemon answers, and tells of it", async () => {
    const vendor = hetzner(9);
    const world = await worldOf(vendor, ["fsn1"]);
    const executor = world.executor(1);
    world.cutOff.add("n3");
    world.isAwake = true;
    await settle(world, executor, 60);
    expect([nodesAt(vendor), vendor.made()]).toEqual([["n1", "n2", "n3"], 3]);
    expect(conditionsOf(world.world).troubles).toMatchObject([{ area: "instances", tag: "Unheard", code: "n3" }]);
    world.isAwake = false;
    await replace(world, executor, "n3");
  });

  it("ends a spot machine that is cut off, where the vendor cannot stop it, before it makes another", async () => {
    const plain = aws(11);
    const vendor = { ...plain, machine: { ...plain.machine, spot: true } };
    const world = await worldOf(vendor, ["eu-central-1a"]);
    const executor = world.executor(1);
    world.cutOff.add("n3");
    await replace(world, executor, "n3");
    world.cutOff.clear();
    await settle(world, executor);
    expect(world.rowOf("n3")).toMatchObject({ attempt: 2, state: "enrolled" });
    expect([nodesAt(vendor), vendor.made()]).toEqual([["n1", "n2", "n3"], 4]);
    const said = world.lines.flatMap((line) => / command=(\w+) id=n3 /.exec(line)?.[1] ?? []);
    expect(said.slice(0, 3)).toEqual(["RequestHealingFence", "RecordGone", "WantInstance"]);
  });

  it("that was deposed and does not know it calls nobody; one that learns of it in the middle breaks off and writes nothing", async () => {
    const world = await worldOf(hetzner(7), ["fsn1"]);
    let calls = 0;
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    const unaware = world.executor(
      1,
      () => ((calls += 1), undefined),
      () => false,
    );
    await unaware.poll();
    await unaware.idle();
    expect(world.rowOf("n4")?.state).toBe("wanted");
    world.leader = 2;
    world.term = 2;
    await unaware.poll();
    await unaware.idle();
    expect(calls).toBe(0);

    const aware = world.executor(2, () => {
      calls += 1;
      if (calls === 1) {
        world.leader = 1;
        world.term = 3;
      }
      return undefined;
    });
    await aware.poll();
    while (calls === 0) await turn();
    await aware.poll();
    const begun = calls;
    await aware.idle();
    expect([world.vendor.made(), world.rowOf("n4")?.state]).toEqual([3, "wanted"]);
    expect(calls - begun).toBeLessThanOrEqual(1);
    expect(world.lines.filter((line) => line.includes("fleet-refused"))).toEqual([]);
  });

  it("makes no call that was planned on rows which are others by now", async () => {
    const world = await worldOf(hetzner(8), ["fsn1"]);
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    await executor.poll();
    world.onCaughtUp = () => {
      if (world.rowOf("n4")?.state === "wanted")
        world.submitAs({ type: "RecordGone", id: "n4", attempt: 1, how: "as an earlier leader saw" });
    };
    await executor.poll();
    await executor.idle();
    expect([world.vendor.made(), world.rowOf("n4")?.state]).toEqual([3, "gone"]);
  });

  it("believes that a machine is gone when two looks a window apart say so, and not before", async () => {
    const world = await worldOf(hetzner(9), ["fsn1"]);
    const looks: number[] = [];
    const executor = world.executor(1, () => (looks.push(world.vendor.clock.now()), undefined));
    world.vendor.destroy("n2");
    while (world.rowOf("n2")?.state === "enrolled") {
      await settle(world, executor, 1);
      world.vendor.clock.advance(-15_000);
    }
    // Each absence is followed by a lookup of the witness.
    expect(looks).toHaveLength(4);
    expect(looks[2]! - looks[0]!).toBeGreaterThanOrEqual(windowMs);
  });

  it("waits for the end of a call before it says more of the same node", async () => {
    const world = await worldOf(hetzner(10), ["fsn1"]);
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    while (world.rowOf("n4")?.state !== "running") await settle(world, executor, 1);
    await executor.poll();
    world.submitAs({ type: "ShutDownNode", id: "n4", force: true, reason: "test" });
    world.submitAs({ type: "RecordNodeLeft", id: "n4", member: 4 });
    await executor.poll();
    await settle(world, executor, 10);
    expect([world.rowOf("n4")?.state, nodesAt(world.vendor)]).toEqual(["gone", ["n1", "n2", "n3"]]);
    expect(world.lines.filter((line) => line.includes("fleet-refused"))).toEqual([]);
  });

  it("makes four calls at once and no more", async () => {
    const world = await worldOf(hetzner(11), ["fsn1"]);
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 7 });
    for (const node of ["n8", "n9"]) world.world.apply([{ type: "NodeExpected", v: 1, id: node, member: Number(node.slice(1)) }]);
    await executor.poll();
    expect(["n4", "n5", "n6", "n7", "n8", "n9"].map((name) => world.rowOf(name)?.state)).toEqual(Array(6).fill("wanted"));
    await executor.poll();
    expect(executor.calling.toSorted()).toEqual(["n4", "n5", "n6", "n7"]);
    await settle(world, executor, 20);
    expect(nodesAt(world.vendor)).toHaveLength(9);
  });
});

describe("what the vendor refuses", () => {
  it("for want of room is tried in the next zone; the row tells where there was none", async () => {
    const vendor = hetzner(3, { room: { fsn1: 3, nbg1: 5 } });
    const world = await worldOf(vendor, ["fsn1", "nbg1"]);
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 7 });
    await settle(world, executor, 60);
    expect(nodesAt(vendor)).toHaveLength(7);
    expect(["n4", "n5", "n6", "n7"].map((name) => world.rowOf(name)?.zone)).toEqual(["nbg1", "nbg1", "nbg1", "nbg1"]);
  });

  it("because of a limit waits for an operator, with the vendor's code and the request's name", async () => {
    const vendor = hetzner(4, { serversMax: 3 });
    const world = await worldOf(vendor, ["fsn1"]);
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    await settle(world, executor, 60);
    expect(world.rowOf("n4")).toMatchObject({ state: "refused", held: true, attempt: 1, fault: { tag: "Quota" } });
    expect(world.rowOf("n4")?.fault?.code).toBe("resource_limit_exceeded");
    expect(vendor.made()).toBe(3);
    vendor.destroy("n3");
    world.submitAs({ type: "RetryInstance", id: "n4" });
    await settle(world, executor, 20);
    expect(world.rowOf("n4")).toMatchObject({ attempt: 2, state: "enrolled" });
  });

  it("because of a limit is tried in every other place first, which may have another", async () => {
    const vendor = hetzner(4, { serversMax: 3 });
    const world = await worldOf(vendor, ["fsn1", "nbg1"]);
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    await settle(world, executor, 60);
    expect(world.rowOf("n4")).toMatchObject({ state: "refused", held: true, attempt: 2, fault: { tag: "Quota" } });
    expect(world.rowOf("n4")?.tried.map(({ code }) => code)).toEqual(["resource_limit_exceeded"]);
  });

  it("for its credentials is told once, leaves the intent open, and ends the condition when it works again", async () => {
    const vendor = hetzner(5);
    const world = await worldOf(vendor, ["fsn1"]);
    const executor = world.executor(1, undefined, undefined, vendor.stranger());
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    await settle(world, executor, 40);
    expect(world.rowOf("n4")).toMatchObject({ state: "wanted", attempt: 1 });
    expect(conditionsOf(world.world).troubles).toMatchObject([{ area: "credentials", tag: "Auth" }]);
    expect(world.lines.filter((line) => line.includes("command=RaiseInstanceCondition"))).toHaveLength(1);
    await executor.stop();
    await settle(world, world.executor(1), 20);
    expect(world.rowOf("n4")).toMatchObject({ state: "enrolled", attempt: 1 });
    expect(conditionsOf(world.world).troubles).toEqual([]);
  });

  it("tells nobody what is in user data", async () => {
    const vendor = hetzner(6);
    const world = await worldOf(vendor, ["fsn1"]);
    const executor = world.executor(1, () => ({ kind: "refuse-before", status: 400, headers: {} }));
    world.submitAs({ type: "ScaleCluster", id: "conform", size: 4 });
    await settle(world, executor, 3);
    const token = reveal(world.joins.joinFileOf({ node: "n4", attempt: 1 }).token);
    const shown = JSON.stringify([world.rowOf("n4"), conditionsOf(world.world), world.lines]);
    expect(shown).toContain("n4");
    expect([shown.includes(token), shown.includes("fleet-test-secret")]).toEqual([false, false]);
  });
});
