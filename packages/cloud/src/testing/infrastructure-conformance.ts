/** What every vendor's {@link Infrastructure} must do, as tests against its fake. */
import { seconds } from "effect/Duration";
import { flip, runPromise } from "effect/Effect";
import { describe, expect, it } from "vitest";
import { anywhere } from "@aether/core/internal/delivery/firewall/open-port";
import { resourceKinds } from "../contract/infrastructure.ts";
import type { CloudResource, Infrastructure, OpenPort } from "../contract/infrastructure.ts";
import { clusterLabels, labelKeys } from "../contract/labels.ts";
import type { CloudProvider, Instance, InstanceSpec, Labels } from "../contract/provider.ts";
import type { FaultPlan } from "./http-fake.ts";
import type { Traffic } from "./machines.ts";

export interface InfrastructureWorld {
  /** A client of the cluster of that name, as a process of its own. */
  readonly client: (plan: FaultPlan, cluster: string) => CloudProvider;
  /** A machine of the cluster "conform". */
  readonly spec: (node: string) => InstanceSpec;
  readonly leftovers: () => readonly string[];
  readonly traffic: () => Traffic;
  /** Takes the owner's labels from all objects of the resource, as if a person had made them. */
  readonly disown: (resource: CloudResource) => void;
  readonly close: () => Promise<void>;
}

const ownerOf = (name: string, id: string): Labels => ({ ...clusterLabels(name), [labelKeys.clusterId]: id });
export const testOwner = ownerOf("conform", "0123456789abcdef0123456789abcdef");
const noFaults: FaultPlan = () => undefined;

const firstPorts: readonly OpenPort[] = [
  { protocol: "tcp", port: 22, sources: ["198.51.100.0/24"] },
  { protocol: "tcp", port: 80, sources: anywhere },
  { protocol: "tcp", port: 443, sources: anywhere },
];
const laterPorts: readonly OpenPort[] = [
  { protocol: "tcp", port: 22, sources: ["2001:db8::/32"] },
  { protocol: "tcp", port: 443, sources: anywhere },
  { protocol: "tcp", port: 5432, sources: anywhere },
  { protocol: "udp", port: 6000, through: 6010, sources: anywhere },
];

export function infrastructureConformance(name: string, makeWorld: () => InfrastructureWorld): void {
  const inNewWorld = async (story: (world: InfrastructureWorld, provider: CloudProvider) => Promise<void>): Promise<void> => {
    const world = makeWorld();
    await story(world, world.client(noFaults, "conform"));
    await world.close();
  };
  describe(`the infrastructure at ${name}`, { timeout: 120_000 }, () => {
    it("is made once, however often it is asked for", () => inNewWorld(isRepeatable));
    it("passes exactly the ports that were last asked for, and leaves nothing when deleted", () => inNewWorld(followsPorts));
    it("closes ports, keeps open ones and takes essential ones when its firewall is full", () =>
      inNewWorld(survivesFullFirewall));
    it("does the same when its load balancer is full", () => inNewWorld(survivesFullBalancer));
    it("keeps two clusters apart, also one with the longest name", () => inNewWorld(keepsClustersApart));
    it("neither changes nor deletes a stranger's object of the same name", () => inNewWorld(sparesStrangers));
    it("is completed, or deleted whole, after a kill at any call of its making", () => inNewWorld(survivesKilledMaking));
    it("is deleted whole after a kill at any call of its deletion", () => inNewWorld(survivesKilledDeletion));
    it("refuses an empty selector", () =>
      inNewWorld(async (_, provider) => {
        expect(await runPromise(flip(infrastructureOf(provider).list("firewall", {})))).toMatchObject({ _tag: "Invalid" });
      }));
  });
}

async function isRepeatable(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  const made = await ensureAll(provider);
  const objects = world.leftovers();
  expect(await ensureAll(world.client(noFaults, "conform"))).toEqual(made);
  expect(world.leftovers()).toEqual(objects);
  for (const { kind, ref } of made) {
    const listed = await runPromise(infrastructureOf(provider).list(kind, { [labelKeys.managed]: "true" }));
    expect(listed).toMatchObject([{ kind, ref, labels: testOwner }]);
  }
}

async function followsPorts(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  const balanced = () => Object.fromEntries(world.traffic().balancedPorts.map(({ port, targets }) => [port, targets.length]));
  const made = await ensureAll(provider);
  const machine = await startTarget(provider, world.spec("n1"), made);
  expect(publicPorts(world.traffic())).toEqual(["tcp 443-443", "tcp 80-80"]);
  expect(balanced()).toEqual({ 80: 1, 443: 1 });

  const balancer = await changePorts(provider, made);
  expect(balancer.address).toMatch(/\w/);
  expect(made).toContainEqual(balancer);
  // A port that stays keeps its targets, even before the next reconciliation.
  expect(balanced()).toMatchObject({ 443: 1 });
  await runPromise(provider.loadBalancers!.reconcile(balancer.ref, testOwner, [machine.id]));
  expect(publicPorts(world.traffic())).toEqual(["tcp 443-443", "tcp 5432-5432", "udp 6000-6010"]);
  expect(balanced()).toEqual({ 443: 1, 5432: 1 });

  await runPromise(provider.compute.delete(machine.id));
  await deleteAll(provider);
  expect(world.leftovers()).toEqual([]);
  for (const resource of made) expect(await runPromise(infrastructureOf(provider).delete(resource))).toBe("absent");
}

/** More than any fake has room for. */
const tooManyPorts = Array.from({ length: 1_001 }, (_, index) => 10_000 + 2 * index);
const noRoom = { _tag: "Quota", message: expect.stringMatching(/no room for ports 1\d{4}/) };

async function survivesFullFirewall(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  const made = await ensureAll(provider);
  await startTarget(provider, world.spec("n1"), made);
  const request = { owner: testOwner, networks: refsOf(made, "network") };
  const ensure = (ports: readonly OpenPort[]) => runPromise(infrastructureOf(provider).ensureFirewall(request, ports));
  const tcp = (port: number): OpenPort => ({ protocol: "tcp", port, sources: anywhere });
  const crowd = [...tooManyPorts, 443].map(tcp);
  await expect(ensure(crowd)).rejects.toMatchObject(noRoom);
  expect(publicPorts(world.traffic())).not.toContain("tcp 80-80");
  expect(publicPorts(world.traffic())).toEqual(expect.arrayContaining(["tcp 443-443", "tcp 10000-10000"]));
  await expect(ensure([...crowd, { ...tcp(7400), isEssential: true }])).rejects.toMatchObject({ _tag: "Quota" });
  expect(publicPorts(world.traffic())).toContain("tcp 7400-7400");
  await ensure([tcp(5432)]);
  expect(publicPorts(world.traffic())).toEqual(["tcp 5432-5432"]);
}

async function survivesFullBalancer(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  const request = { owner: testOwner, networks: refsOf(await ensureAll(provider), "network") };
  const { ensureLoadBalancer } = infrastructureOf(provider);
  const balanced = () => world.traffic().balancedPorts.map(({ port }) => port);
  const crowd = [...tooManyPorts, 443];
  await expect(runPromise(ensureLoadBalancer(request, crowd))).rejects.toMatchObject(noRoom);
  expect(balanced()).not.toContain(80);
  expect(balanced()).toEqual(expect.arrayContaining([443, 10_000]));
  await expect(runPromise(ensureLoadBalancer(request, [...crowd, 8443], [443, 8443]))).rejects.toMatchObject(noRoom);
  expect(balanced()).toEqual(expect.arrayContaining([443, 8443]));
  await runPromise(ensureLoadBalancer(request, [5432]));
  expect(balanced()).toEqual([5432]);
  await deleteAll(provider);
  expect(world.leftovers()).toEqual([]);
}

async function keepsClustersApart(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  const name = "conform-".padEnd(40, "x");
  const owner = ownerOf(name, "fedcba9876543210fedcba9876543210");
  const other = world.client(noFaults, name);
  await ensureAll(other, owner);
  const others = world.leftovers();
  await ensureAll(provider);
  await deleteAll(provider);
  expect(world.leftovers()).toEqual(others);
  await deleteAll(other, owner);
  expect(world.leftovers()).toEqual([]);
}

async function sparesStrangers(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  const infrastructure = infrastructureOf(provider);
  const made = await ensureAll(provider);
  const objects = world.leftovers();
  // From the last to the first, so that `ensureAll` meets each as the first foreign one.
  for (const resource of made.toReversed()) {
    world.disown(resource);
    await expect(ensureAll(provider)).rejects.toMatchObject({ _tag: "Conflict", kind: "exists" });
    expect(await runPromise(infrastructure.list(resource.kind, testOwner))).toEqual([]);
    expect(await runPromise(infrastructure.delete(resource)).catch(() => "refused")).not.toBe("deleted");
    expect(world.leftovers()).toEqual(objects);
  }
}

async function survivesKilledMaking(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  await ensureAll(provider);
  const objectCount = world.leftovers().length;
  await deleteAll(provider);
  for (const isResumed of [true, false]) {
    for (let call = 0; await isKilledDuring(world, call, ensureAll); call += 1) {
      if (isResumed) {
        await ensureAll(provider);
        expect(world.leftovers(), `killed after call ${call}`).toHaveLength(objectCount);
      }
      await deleteAll(provider);
      expect(world.leftovers(), `killed after call ${call}`).toEqual([]);
    }
    await deleteAll(provider);
  }
}

async function survivesKilledDeletion(world: InfrastructureWorld, provider: CloudProvider): Promise<void> {
  await ensureAll(provider);
  for (let call = 0; await isKilledDuring(world, call, deleteAll); call += 1) {
    await deleteAll(provider);
    expect(world.leftovers(), `killed after call ${call}`).toEqual([]);
    await ensureAll(provider);
  }
}

/** Kills a client after the call of that number. A GET changes nothing, and so does not count. False if the work ended before. */
async function isKilledDuring(
  world: InfrastructureWorld,
  call: number,
  work: (provider: CloudProvider) => Promise<unknown>,
): Promise<boolean> {
  let count = 0;
  const plan: FaultPlan = ({ method }) => {
    if (method !== "GET") count += 1;
    return count > call ? { kind: "kill-after" } : undefined;
  };
  await work(world.client(plan, "conform")).catch((failure: unknown) => {
    if (count <= call) throw failure;
  });
  return count > call;
}

/** What the firewalls of the machines admit from the whole internet. */
function publicPorts({ firewalls }: Traffic): readonly string[] {
  const rules = [...firewalls.values()].flat(2).filter(({ sources }) => sources.includes("0.0.0.0/0"));
  const denial = rules.findIndex(({ action }) => action === "deny");
  const allowed = denial < 0 ? rules : rules.slice(0, denial);
  const names = allowed.flatMap(({ protocol, ports }) => (protocol === "icmp" ? [] : `${protocol} ${ports?.join("-") ?? "all"}`));
  return [...new Set(names)].toSorted();
}

/** Makes every call that a cluster's infrastructure needs, from bootstrap to destroy. Resolves with what it had made. */
export async function infrastructureLifeCycle(provider: CloudProvider, spec: InstanceSpec): Promise<readonly CloudResource[]> {
  const made = await ensureAll(provider);
  const machine = await startTarget(provider, spec, made);
  await changePorts(provider, made);
  await runPromise(provider.compute.delete(machine.id));
  await deleteAll(provider);
  return made;
}

export function infrastructureOf({ name, infrastructure }: CloudProvider): Infrastructure {
  if (infrastructure === undefined) throw new Error(`${name} makes no infrastructure`);
  return infrastructure;
}

const refsOf = (made: readonly CloudResource[], wanted: CloudResource["kind"]): readonly string[] =>
  made.filter(({ kind }) => kind === wanted).map(({ ref }) => ref);

/** As bootstrap does. */
export async function ensureAll(provider: CloudProvider, owner = testOwner): Promise<readonly CloudResource[]> {
  const { ensureNetwork, ensureFirewall, ensureIdentity, ensurePlacementGroup, ensureLoadBalancer } = infrastructureOf(provider);
  const made: CloudResource[] = [];
  if (ensureNetwork !== undefined) made.push(await runPromise(ensureNetwork({ owner, networks: [] })));
  const request = { owner, networks: refsOf(made, "network") };
  made.push(await runPromise(ensureFirewall(request, firstPorts)));
  if (ensureIdentity !== undefined) made.push(await runPromise(ensureIdentity(request)));
  if (ensurePlacementGroup !== undefined) made.push(await runPromise(ensurePlacementGroup(request)));
  made.push(await runPromise(ensureLoadBalancer(request, [80, 443])));
  return made;
}

/** As the leader does. Resolves with the load balancer. */
export async function changePorts(provider: CloudProvider, made: readonly CloudResource[]): Promise<CloudResource> {
  const request = { owner: testOwner, networks: refsOf(made, "network") };
  await runPromise(infrastructureOf(provider).ensureFirewall(request, laterPorts));
  return runPromise(infrastructureOf(provider).ensureLoadBalancer(request, [443, 5432]));
}

/** Starts a machine that uses all of `made`. */
export async function startTarget(
  provider: CloudProvider,
  spec: InstanceSpec,
  made: readonly CloudResource[],
): Promise<Instance> {
  const [identity] = refsOf(made, "identity");
  const [placementGroup] = refsOf(made, "placement-group");
  const machine = {
    ...spec.machine!,
    networks: refsOf(made, "network"),
    firewalls: refsOf(made, "firewall"),
    ...(identity !== undefined && { identity }),
    ...(placementGroup !== undefined && { placementGroup }),
  };
  const { instance } = await runPromise(provider.compute.ensure({ ...spec, machine }));
  const running = await runPromise(provider.compute.awaitState(instance.id, ["running"], seconds(600)));
  for (const ref of refsOf(made, "load-balancer"))
    await runPromise(provider.loadBalancers!.reconcile(ref, testOwner, [instance.id]));
  return running;
}

/** As destroy does. */
export async function deleteAll(provider: CloudProvider, owner = testOwner): Promise<void> {
  const infrastructure = infrastructureOf(provider);
  for (const kind of resourceKinds) {
    for (const resource of await runPromise(infrastructure.list(kind, owner))) await runPromise(infrastructure.delete(resource));
  }
}
