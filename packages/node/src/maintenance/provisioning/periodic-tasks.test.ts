import { make as redact } from "effect/Redacted";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { hetznerSpec, makeHetznerWorld } from "@aether/cloud/internal/testing/hetzner/world";
import { run } from "@aether/cloud/internal/testing/fault-matrix";
import type { Labels } from "@aether/cloud/internal/contract/provider";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { describe, expect, it } from "vitest";
import { makeJoins } from "../../cluster/enrollment/joins.ts";
import { pollEveryMs, makeBalancer } from "./balancer.ts";
import type { SteppedLeader } from "./testing/stepped-leader.ts";
import { makeOrphanScan, orphanScanEveryMs } from "./orphan-scan.ts";
import { joinsGiven, cluster, FleetWorld, type Vendor } from "./testing/fleet-world.ts";

async function place() {
  const vendorWorld = makeHetznerWorld();
  const { fake, clock } = vendorWorld;
  const machine = { size: "cx23", image: "debian-12", publicIp: true, networks: [], firewalls: [], sshKeys: [] };
  const vendor: Vendor = {
    provider: "hetzner",
    clock,
    client: (plan) => vendorWorld.client(plan),
    machine,
    living: () => [...fake.servers.values()].map(({ labels }): Labels => labels),
    made: () => fake.made.length,
    isRunning: (id) => fake.isRunning(Number(id)),
    destroy: () => undefined,
    violations: () => fake.violations,
  };
  const joins = await makeJoins(joinsGiven(machine, (zone) => zone));
  const world = new FleetWorld(vendor, joins, { zones: ["fsn1"], sizes: ["cx23"], healAfterMs: null });
  await world.begin();
  return { world, fake, vendorWorld };
}

async function looks(world: FleetWorld, executor: SteppedLeader, count: number, everyMs = 5_000): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    await executor.poll();
    await executor.idle();
    world.live();
    world.vendor.clock.advance(everyMs);
  }
}

describe("the load balancer", () => {
  async function balanced() {
    const made = await place();
    const { world, fake } = made;
    const { id } = fake.addBalancer("front");
    world.tasks = ({ loadBalancers, name: provider }, member) => [
      makeBalancer({
        cluster: cluster.name,
        provider,
        balancer: "front",
        loadBalancers,
        world: world.world,
        submit: (command) => Promise.resolve(world.submit(command, member)),
        now: world.vendor.clock.now,
      }),
    ];
    const behind = (): readonly string[] =>
      (fake.balancers.get(id)?.targets ?? []).map(({ server }) => String(server.id)).toSorted();
    const ids = (...nodes: string[]): readonly string[] => nodes.map((node) => world.rowOf(node)?.id ?? "").toSorted();
    const intents = (): number => world.lines.filter((line) => line.includes("command=RecordTargets")).length;
    return { ...made, behind, ids, intents, balancer: id };
  }

  it("holds the nodes on duty, with an intent and a receipt; nothing is written while nothing changes", async () => {
    const { world, behind, ids, intents } = await balanced();
    const executor = world.executor(1);
    await looks(world, executor, 30);
    expect(behind()).toEqual(ids("n1", "n2", "n3"));
    expect(intents()).toBe(1);
    expect(conditionsOf(world.world).targets).toMatchObject({ balancer: "front", done: { added: 3, removed: 0 } });
    world.submitAs({ type: "DrainNode", id: "n3" });
    await looks(world, executor, 3);
    expect(behind()).toEqual(ids("n1", "n2"));
    world.submitAs({ type: "UndrainNode", id: "n3" });
    await looks(world, executor, 3);
    expect([behind(), intents()]).toEqual([ids("n1", "n2", "n3"), 3]);
  });

  it("holds no agent on duty, and loses one that was put in", async () => {
    const { world, fake, behind, ids, balancer } = await balanced();
    const executor = world.executor(1);
    world.submitAs({ type: "ScaleAgents", id: cluster.name, count: 1 });
    await looks(world, executor, 20);
    world.joinAgent("a1");
    await looks(world, executor, 3);
    expect([world.rowOf("a1")?.state, behind()]).toEqual(["enrolled", ids("n1", "n2", "n3")]);
    const front = fake.balancers.get(balancer);
    if (front === undefined) throw new Error("it was made");
    front.targets = [...front.targets, { type: "server", server: { id: Number(world.rowOf("a1")?.id) }, use_private_ip: false }];
    await looks(world, executor, 3, pollEveryMs);
    expect(behind()).toEqual(ids("n1", "n2", "n3"));
  });

  it("gets back who was taken out behind its back, and keeps who is not ours", async () => {
    const { world, fake, behind, ids, intents, balancer, vendorWorld } = await balanced();
    const executor = world.executor(1);
    await looks(world, executor, 3);
    const { instance } = await run(vendorWorld.client().compute.ensure(hetznerSpec("guest")));
    const server = fake.servers.get(Number(instance.id));
    const front = fake.balancers.get(balancer);
    if (server === undefined || front === undefined) throw new Error("both were made");
    server.labels = { team: "web" };
    front.targets = [...front.targets.slice(1), { type: "server", server: { id: server.id }, use_private_ip: false }];
    await looks(world, executor, 3, pollEveryMs);
    expect(behind()).toEqual([...ids("n1", "n2", "n3"), instance.id].toSorted());
    expect(intents()).toBe(2);
  });

  it("loses one of ours that was put in though it is off duty; and while no machine of a node on duty is known, stays as it is", async () => {
    const { world, fake, behind, ids, balancer } = await balanced();
    const executor = world.executor(1);
    world.submitAs({ type: "DrainNode", id: "n3" });
    await looks(world, executor, 3);
    const front = fake.balancers.get(balancer);
    if (front === undefined) throw new Error("it was made");
    const [drained = ""] = ids("n3");
    front.targets = [...front.targets, { type: "server", server: { id: Number(drained) }, use_private_ip: false }];
    expect(behind()).toHaveLength(3);
    await looks(world, executor, 2, pollEveryMs);
    expect(behind()).toEqual(ids("n1", "n2"));
    for (const node of ["n1", "n2", "n3"]) world.submitAs({ type: "RecordGone", id: node, attempt: 1, how: "test" });
    await looks(world, executor, 2, pollEveryMs);
    expect(behind()).toHaveLength(2);
  });

  it("goes on with an intent that an earlier leader left without a receipt", async () => {
    const { world, behind, ids } = await balanced();
    const targets = ["n1", "n2", "n3"].map((node) => ({ node, instance: world.rowOf(node)?.id ?? "" }));
    world.submitAs({ type: "WantTargets", id: cluster.name, balancer: "front", targets });
    world.leader = 2;
    world.term = 2;
    await looks(world, world.executor(2), 3);
    expect(behind()).toEqual(ids("n1", "n2", "n3"));
    expect(conditionsOf(world.world).targets?.done).toMatchObject({ added: 3 });
  });

  it("that is not there is a condition, once, until it is", async () => {
    const { world, fake, balancer, behind, ids } = await balanced();
    const front = fake.balancers.get(balancer);
    fake.balancers.clear();
    const executor = world.executor(1);
    await looks(world, executor, 60);
    expect(conditionsOf(world.world).troubles).toMatchObject([{ area: "load_balancer" }]);
    expect(world.lines.filter((line) => line.includes("command=RaiseInstanceCondition"))).toHaveLength(1);
    if (front !== undefined) fake.balancers.set(balancer, front);
    await looks(world, executor, 5, 700_000);
    expect([behind(), conditionsOf(world.world).troubles]).toEqual([ids("n1", "n2", "n3"), []]);
  });
});

describe("the orphan scan", () => {
  it("tells of a machine with the cluster's labels that no row knows, when two lists show it, and never touches it", async () => {
    const { world, fake, vendorWorld } = await place();
    world.tasks = ({ compute }) => [makeOrphanScan({ cluster, world: world.world, compute, now: world.vendor.clock.now })];
    const executor = world.executor(1);
    await looks(world, executor, 3, orphanScanEveryMs);
    expect(conditionsOf(world.world).troubles).toEqual([]);
    const client = vendorWorld.client();
    const spec = hetznerSpec("n9", { userData: redact("#cloud-config\n") });
    const { instance } = await run(client.compute.ensure(spec));
    await looks(world, executor, 1, orphanScanEveryMs);
    expect(conditionsOf(world.world).troubles).toEqual([]);
    await looks(world, executor, 3, orphanScanEveryMs);
    expect(conditionsOf(world.world).troubles).toMatchObject([{ area: "instances", tag: "Stray", code: instance.id }]);
    expect(await run(client.compute.list(clusterLabels(cluster.name)))).toHaveLength(4);
    fake.servers.delete(Number(instance.id));
    await looks(world, executor, 4, orphanScanEveryMs * 3);
    expect(conditionsOf(world.world).troubles).toEqual([]);
  });
});
