import { flip, runPromise } from "effect/Effect";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { CloudProvider, MachineSpec } from "../contract/provider.ts";
import {
  changePorts,
  deleteAll,
  ensureAll,
  infrastructureConformance,
  infrastructureOf,
  startTarget,
  testOwner,
} from "../testing/infrastructure-conformance.ts";
import { diskLifeCycle } from "../testing/disk-conformance.ts";
import { directTransport } from "../testing/http-fake.ts";
import { noMachines, type Boot } from "../testing/machines.ts";
import { largeImage } from "../testing/gcp/project.ts";
import { gcpSpec, machine, makeGcpWorld, noFaults, tamperWithInfrastructure } from "../testing/gcp/world.ts";
import type { Transport } from "../http/transport.ts";

infrastructureConformance("Google Cloud", () => {
  const place = makeGcpWorld();
  const { fake } = place;
  return {
    client: (plan, cluster) => place.client(plan, { cluster }),
    spec: gcpSpec,
    leftovers: () => fake.leftovers(),
    traffic: () => fake.traffic(),
    close: () => place.close(),
    disown: ({ kind }) => {
      const balancerParts = [...fake.objects.made.values()].filter((object) => !fake.project.firewalls.includes(object));
      const objects = {
        firewall: fake.project.firewalls,
        identity: [...fake.iam.roles.values(), ...fake.iam.accounts.values()],
        "load-balancer": balancerParts,
        network: [],
        "placement-group": [],
      };
      for (const object of objects[kind]) object.description = "made by hand";
    },
  };
});

const request = { owner: testOwner, networks: [] };
const forbidden = { _tag: "Auth", kind: "forbidden" };
const makes = ["firewall", "identity", "load-balancer"] as const;
let world = makeGcpWorld();
beforeEach(() => {
  world = makeGcpWorld();
});
afterEach(() => world.close());

const order = (provider: CloudProvider, node: string, other: Partial<MachineSpec> = {}) =>
  runPromise(provider.compute.ensure(gcpSpec(node, { machine: { ...machine, ...other } })));
const objections = async (options: Parameters<typeof world.client>[1]) =>
  (await runPromise(world.client(undefined, options).preflight))
    .filter(({ verdict }) => verdict !== "ok")
    .map(({ check, verdict }) => `${check}: ${verdict}`);

it("a machine boots behind NAT with the ordered disk, or 40 GiB, or its larger image's size", async () => {
  const boots: Boot[] = [];
  const boot = (booted: Boot): null => {
    boots.push(booted);
    return null;
  };
  world = makeGcpWorld({
    machines: { ...noMachines, boot, addressesOf: () => ({ publicIp: "203.0.113.9", privateIp: "10.0.0.9" }) },
  });
  expect(await startTarget(world.provider, gcpSpec("n1"), [])).toMatchObject({
    publicIps: ["203.0.113.9"],
    privateIps: ["10.0.0.9"],
  });
  await order(world.provider, "n2", { image: largeImage });
  await order(world.provider, "n3", { image: largeImage, diskGiB: 120, publicIp: false });
  expect(boots.map(({ diskGiB, network }) => `${diskGiB} ${network?.publicAddress}`)).toEqual(["40 nat", "100 nat", "120 none"]);
});

it("preflight refuses a disk that is smaller than its image", async () => {
  expect(await objections({ machine: { ...machine, image: largeImage, diskGiB: 99 } })).toEqual(["the disk: no"]);
  expect(await objections({ machine: { ...machine, image: largeImage } })).toEqual([]);
});

describe("the identity that Aether makes", () => {
  it("lets the leader make, stop and delete machines, and change ports and targets", async () => {
    const { leader, made } = await startLeader();
    const { id } = await startTarget(leader, gcpSpec("n2"), made);
    world.clock.advance(60_000);
    const { ref } = await changePorts(leader, made);
    expect(world.fake.traffic().balancedPorts.map(({ port, targets }) => [port, targets.length])).toEqual([
      [443, 1],
      [5432, 1],
    ]);
    expect(await runPromise(leader.loadBalancers!.targets(ref))).toMatchObject([{ instance: id }]);
    for (const action of ["reboot", "stop-hard", "start"] as const) await runPromise(leader.compute.power(id, action));
    await runPromise(leader.compute.label(id, { set: { "aether-ring": "blue" } }));
    expect(await runPromise(leader.compute.delete(id))).toBe("deleted");
  });

  it("gets the calls of disks when a role without them is corrected, for the cluster's own disks alone", async () => {
    const { leader, made } = await startLeader();
    const identity = made.find(({ kind }) => kind === "identity")?.ref ?? "";
    const spec = gcpSpec("n2", { machine: { ...machine, identity } });
    for (const role of world.fake.iam.roles.values())
      Object.assign(role, { includedPermissions: role.includedPermissions.filter((one) => !one.endsWith("attachDisk")) });
    await expect(diskLifeCycle(leader, spec)).rejects.toMatchObject(forbidden);
    await ensureAll(world.provider);
    await diskLifeCycle(leader, spec);

    const staging = world.client(noFaults, { cluster: "conform-staging" });
    const labels = { ...spec.labels, "aether-cluster": "conform-staging" };
    const { instance } = await runPromise(
      staging.compute.ensure(gcpSpec("n2", { key: { ...spec.key, cluster: "conform-staging" }, labels })),
    );
    const { ref } = await runPromise(staging.disks!.ensure({ name: "theirs", beside: instance.id, sizeGiB: 10, labels }));
    expect(await runPromise(flip(leader.disks!.delete(ref)))).toMatchObject(forbidden);
  });

  it("cannot touch a machine of a cluster whose name begins with its own", async () => {
    const { leader } = await startLeader();
    const { instance } = await order(world.provider, "staging-n1");
    world.clock.advance(60_000);
    expect(await runPromise(flip(leader.compute.delete(instance.id)))).toMatchObject(forbidden);
  });

  it("is refused if its role would cover a stranger's machine", async () => {
    await order(world.provider, "db");
    for (const stranger of world.fake.machines.all.values()) stranger.labels = {};
    world.clock.advance(60_000);
    const refusal = await runPromise(flip(infrastructureOf(world.provider).ensureIdentity!(request)));
    expect(refusal.message).toContain("would cover the instance conform-db");
    expect(world.fake.iam.roles.size).toBe(0);
  });

  it("cannot change itself, take another identity, or change another cluster's firewall", async () => {
    const { leader } = await startLeader();
    const { ensureIdentity, ensureFirewall } = infrastructureOf(leader);
    expect(await runPromise(flip(ensureIdentity!(request)))).toMatchObject(forbidden);
    const owner = { ...testOwner, "aether-cluster": "other" };
    const [, identity] = await ensureAll(world.provider, owner);
    await expect(order(leader, "n2", { identity: identity!.ref })).rejects.toMatchObject(forbidden);
    expect(await runPromise(flip(ensureFirewall({ ...request, owner }, [])))).toMatchObject(forbidden);
  });
});

it("all is made and deleted also when each request arrives twice", async () => {
  const provider = world.client(() => ({ kind: "twice" }));
  await changePorts(provider, await ensureAll(provider));
  await deleteAll(provider);
  expect(world.fake.leftovers()).toEqual([]);
});

/** A client that has only what its machine's metadata service gives it. */
async function startLeader() {
  const made = await ensureAll(world.provider);
  const { facts, id } = await startTarget(world.provider, gcpSpec("n1"), made);
  const metadata = world.fake.metadataOf(String(facts["instance"]));
  const transport: Transport = {
    send: (sent, signal) => directTransport(sent.url.port === "1" ? metadata : world.fake, "", noFaults).send(sent, signal),
  };
  const leader = world.client(noFaults, { files: {}, env: { AETHER_GCP_METADATA_ENDPOINT: "http://127.0.0.1:1" }, transport });
  return { leader, made, id };
}

it("the leader shares an endpoint group with a stranger's machine, which it may not read", async () => {
  const { leader, id } = await startLeader();
  world.fake.groups.all.set("europe-west1-b/shared", [{ instance: "stranger", ipAddress: "10.132.0.200", port: 80 }]);
  expect(await runPromise(leader.loadBalancers!.reconcile("shared", testOwner, [id]))).toEqual({ added: 1, removed: 0 });
});

it("the project's other bindings stay, with their conditions, also one that is added between the read and the write", async () => {
  const { policy } = world.fake.iam;
  const expected = [...policy.bindings, { role: "roles/viewer", members: ["user:eve@example.com"] }];
  const provider = world.client(({ url }) => {
    const isFirstRealWrite = url.pathname.endsWith(":setIamPolicy") && policy.revision === 1;
    if (!isFirstRealWrite) return;
    world.clock.advance(60_000);
    Object.assign(policy, { bindings: expected, revision: 2 });
  });
  await ensureAll(provider);
  expect(policy.bindings.slice(0, -1)).toEqual(expected);
  await deleteAll(provider);
  expect(policy.bindings).toEqual(expected);
});

it("what a person has changed is corrected", async () => {
  const { leader } = await startLeader();
  const traffic = world.fake.traffic();
  tamperWithInfrastructure(world.fake);
  expect(world.fake.traffic()).not.toEqual(traffic);
  await ensureAll(world.provider);
  expect(world.fake.traffic()).toEqual(traffic);
  await order(leader, "n2");
});

it("a leader that may not read its large image still makes machines", async () => {
  world = makeGcpWorld({ lacking: ["compute.images.getFromFamily"] });
  await order(world.provider, "n1", { image: largeImage });
  expect([...world.fake.machines.all.values()]).toMatchObject([{ diskGiB: 100 }]);
});

it("preflight passes in a new project, and only warns of what the credentials may not make", async () => {
  world.fake.project.firewalls.splice(4);
  expect(await objections({ makes })).toEqual([]);
  world = makeGcpWorld({ lacking: ["compute.firewalls.create", "iam.roles.create", "compute.addresses.create"] });
  expect(await objections({ makes })).toEqual(makes.map((kind) => `the ${kind}: warning`));
  await expect(ensureAll(world.provider)).rejects.toMatchObject(forbidden);
  expect(world.fake.leftovers()).toEqual([]);
});

it("preflight refuses disks above the quota, and warns of rules without SSH", async () => {
  expect(await objections({ count: 3, machine: { ...machine, diskGiB: 400 } })).toEqual(["the quotas: no"]);
  for (const rule of world.fake.project.firewalls) Object.assign(rule, { allowed: [{ IPProtocol: "tcp", ports: ["7400"] }] });
  expect(await objections({})).toEqual(["the firewall: warning"]);
});

it("a scan in another region sees neither the role nor the firewall", async () => {
  await ensureAll(world.provider);
  const elsewhere = infrastructureOf(world.client(noFaults, { region: "us-east1" }));
  for (const kind of makes) expect(await runPromise(elsewhere.list(kind, testOwner))).toEqual([]);
});

it("a new account that answers with 403 at first is waited for", async () => {
  const readyAt = world.clock.now() + 30_000;
  const provider = world.client(({ url }) => {
    const isEarly = url.pathname.endsWith("gserviceaccount.com:getIamPolicy") && world.clock.now() < readyAt;
    return isEarly ? { kind: "refuse-before", status: 403, headers: {} } : undefined;
  });
  await runPromise(infrastructureOf(provider).ensureIdentity!(request));
  expect([...world.fake.iam.accounts.values()]).toMatchObject([
    { policy: { bindings: [{ role: "roles/iam.serviceAccountUser" }] } },
  ]);
});

it("ports open and close in a project that may have no further firewall rule", async () => {
  const { ensureFirewall } = infrastructureOf(world.provider);
  const open = (port: number, source = "0.0.0.0/0") => ({ protocol: "tcp", port, sources: [source] }) as const;
  const allowed = () => [...world.fake.objects.made.values()].flatMap((rule) => rule.allowed?.[0]?.ports ?? []);
  await runPromise(ensureFirewall(request, [open(80), open(22, "192.0.2.0/24")]));
  world.fake.objects.quota = 0;
  const failure = await runPromise(flip(ensureFirewall(request, [open(22, "198.51.100.0/24"), open(443)])));
  expect(failure).toMatchObject({ _tag: "Quota", message: expect.stringContaining("no room for port 22/tcp") });
  expect(allowed()).toEqual(["443"]);
});

it("a pending instance is not adopted, because it may still vanish", async () => {
  await order(world.provider, "n1");
  for (const vm of world.fake.machines.all.values()) {
    vm.status = "PENDING";
    vm.next = [{ at: world.clock.now() + 20_000, status: "RUNNING" }];
  }
  expect(await order(world.client(), "n1")).toMatchObject({ instance: { state: "running" } });
});
