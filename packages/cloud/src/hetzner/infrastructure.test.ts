import { flip, runPromise } from "effect/Effect";
import { describe, expect, it } from "vitest";
import { hetznerSpec, makeHetznerWorld, networked, noFaults } from "../testing/hetzner/world.ts";
import {
  deleteAll,
  ensureAll,
  infrastructureConformance,
  infrastructureOf,
  startTarget,
  testOwner,
} from "../testing/infrastructure-conformance.ts";

infrastructureConformance("Hetzner", () => {
  const world = makeHetznerWorld();
  const { fake } = world;
  return {
    client: (plan, cluster) => world.client(plan, { cluster }),
    spec: hetznerSpec,
    leftovers: () => fake.leftovers(),
    traffic: () => fake.traffic(),
    disown: ({ ref }) => {
      for (const one of [...fake.project.networks, ...fake.project.firewalls, ...fake.project.groups])
        if (String(one.id) === ref) one.labels = {};
      for (const balancer of fake.balancers.values()) if (balancer.name === ref) balancer.labels = {};
    },
    close: () => world.close(),
  };
});

describe("Hetzner's infrastructure", () => {
  it("has a network outside the range of Aether's own", async () => {
    const world = makeHetznerWorld();
    await ensureAll(world.client(noFaults, { range: "10.0.0.0/12" }));
    expect(world.fake.project.networks.at(-1)).toMatchObject({ range: "172.16.0.0/16", zones: ["eu-central"] });
  });

  it("has a placement group that takes ten servers, and is kept while one is in it", async () => {
    const { provider, fake, client } = makeHetznerWorld();
    const infrastructure = infrastructureOf(provider);
    const group = await runPromise(infrastructure.ensurePlacementGroup!({ owner: testOwner, networks: [] }));
    const order = (node: string) =>
      provider.compute.ensure(hetznerSpec(node, { machine: { ...networked, placementGroup: group.ref } }));
    for (let count = 1; count <= 10; count += 1) await runPromise(order(`n${count}`));
    const forAgents = client(noFaults, { machine: { ...networked, placementGroup: group.ref }, count: 20 });
    expect(await runPromise(forAgents.preflight)).toContainEqual(
      expect.objectContaining({ check: "the placement group", ok: true }),
    );
    expect(await runPromise(flip(order("n11")))).toMatchObject({ _tag: "Quota" });
    expect(await runPromise(flip(infrastructure.delete(group)))).toMatchObject({ _tag: "Conflict", kind: "busy" });
    expect(fake.leftovers()).toContain(`placement group ${group.name}`);
  });

  it("has no network across network zones", async () => {
    const world = makeHetznerWorld({ room: { fsn1: 1, ash: 1 } });
    const machines = ["fsn1", "ash"].map((zone) => ({ ...networked, zone }));
    await expect(ensureAll(world.client(noFaults, { machines }))).rejects.toMatchObject({ _tag: "Unsupported" });
    expect(world.fake.leftovers()).toEqual([]);
  });

  it("keeps a network to which a server is still attached", async () => {
    const { provider, fake } = makeHetznerWorld();
    const made = await ensureAll(provider);
    const { id } = await startTarget(provider, hetznerSpec("n1"), made.slice(0, 1));
    await expect(deleteAll(provider)).rejects.toMatchObject({ message: expect.stringContaining(`used by server ${id}`) });
    expect(fake.leftovers()).toEqual(["server conform-n1", "network aether-conform-01234567"]);
  });

  it("reports a deletion of the balancer that fails after Hetzner has accepted it", async () => {
    const { provider, fake } = makeHetznerWorld();
    await ensureAll(provider);
    fake.failNextAction = { code: "action_failed", message: "the host is down" };
    await expect(deleteAll(provider)).rejects.toMatchObject({ message: "the host is down" });
  });

  it("finds a firewall that a person has renamed", async () => {
    const { provider, fake } = makeHetznerWorld();
    await ensureAll(provider);
    fake.project.firewalls.at(-1)!.name = "web";
    expect(await ensureAll(provider)).toContainEqual(expect.objectContaining({ kind: "firewall", name: "web" }));
  });

  it("balances to the private address only where the balancer is in the server's network", async () => {
    const { provider, fake } = makeHetznerWorld();
    const { id } = await startTarget(provider, hetznerSpec("n1"), await ensureAll(provider));
    for (const { name } of [fake.addBalancer("outside"), fake.addBalancer("elsewhere", [4711])])
      await runPromise(provider.loadBalancers!.reconcile(name, testOwner, [id]));
    expect([...fake.balancers.values()].map(({ targets }) => targets[0]?.use_private_ip)).toEqual([true, false, false]);
  });

  it("names the remedy when the balancer's type has too few ports", async () => {
    const { ensureLoadBalancer } = infrastructureOf(makeHetznerWorld().provider);
    const failure = await runPromise(flip(ensureLoadBalancer({ owner: testOwner, networks: [] }, [1, 2, 3, 4, 5, 6])));
    expect(failure.message).toContain("no room for port 6; choose a larger type: hcloud load-balancer change-type");
  });

  it("gives no firewall to a server without a public interface", async () => {
    const { provider, fake } = makeHetznerWorld();
    await runPromise(provider.compute.ensure(hetznerSpec("n1", { machine: { ...networked, publicIp: false } })));
    expect([...fake.servers.values()]).toMatchObject([{ firewalls: [] }]);
  });

  it("tells a type's disk and the balancer's price", async () => {
    const prices = await runPromise(makeHetznerWorld().provider.prices!);
    expect([prices.diskGiB?.("cx33"), prices.loadBalancerHourly?.("fsn1")]).toEqual([80, 0.012]);
  });
});
