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
import { largeImage } from "../testing/aws/catalogue.ts";
import { awsSpec, makeAwsWorld } from "../testing/aws/world.ts";
import { vendorAddress } from "./partitions.ts";

infrastructureConformance("AWS", () => {
  const place = makeAwsWorld();
  const { fake } = place;
  return {
    client: (plan, cluster) => place.client(plan, { cluster }),
    spec: awsSpec,
    leftovers: () => fake.leftovers(),
    traffic: () => fake.traffic(),
    close: () => place.close(),
    disown: ({ kind }) => {
      const objects = {
        firewall: [fake.securityGroups.all],
        identity: [fake.iam.roles, fake.iam.profiles],
        "load-balancer": [fake.balancers.all, fake.elb.groups],
        network: [],
        "placement-group": [],
      };
      for (const collection of objects[kind]) for (const object of collection.values()) object.tags = {};
    },
  };
});

const machine = awsSpec("n1").machine!;
const request = { owner: testOwner, networks: [] };
const forbidden = { _tag: "Auth", kind: "forbidden" };
const makes = ["firewall", "identity", "load-balancer"] as const;
let world = makeAwsWorld();
beforeEach(() => {
  world = makeAwsWorld();
});
afterEach(() => world.close());

const order = (provider: CloudProvider, node: string, other: Partial<MachineSpec> = {}) =>
  runPromise(provider.compute.ensure(awsSpec(node, { machine: { ...machine, ...other } })));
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
  world = makeAwsWorld({
    machines: { ...noMachines, boot, addressesOf: () => ({ publicIp: "203.0.113.9", privateIp: "10.0.0.9" }) },
  });
  expect(await startTarget(world.provider, awsSpec("n1"), [])).toMatchObject({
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
    const { id } = await startTarget(leader, awsSpec("n2"), made);
    world.clock.advance(60_000);
    const { ref } = await changePorts(leader, made);
    expect(world.fake.traffic().balancedPorts.map(({ port, targets }) => [port, targets.length])).toEqual([
      [443, 1],
      [5432, 1],
    ]);
    expect(await runPromise(leader.loadBalancers!.targets(ref))).toMatchObject([{ health: "draining" }, { instance: id }]);
    for (const action of ["reboot", "stop-hard", "start"] as const) await runPromise(leader.compute.power(id, action));
    await runPromise(leader.compute.label(id, { set: { "aether-ring": "blue" } }));
    expect(await runPromise(leader.compute.delete(id))).toBe("deleted");
  });

  it("lets the leader use the cluster's disks, and no other cluster's", async () => {
    const { leader, id } = await startLeader();
    await diskLifeCycle(leader, awsSpec("n2"));
    const disks = leader.disks!;
    const foreign = { name: "foreign", beside: id, sizeGiB: 10, labels: { ...testOwner, "aether-cluster": "other" } };
    expect(await runPromise(flip(disks.ensure(foreign)))).toMatchObject(forbidden);
    const { ref } = await runPromise(world.provider.disks!.ensure(foreign));
    for (const change of [disks.attach(ref, id), disks.grow(ref, 20), disks.relabel(ref, testOwner), disks.delete(ref)])
      await expect(runPromise(change)).rejects.toMatchObject(forbidden);
  });

  it("gets today's policy in place of an older one when it is ensured again", async () => {
    const { leader } = await startLeader();
    for (const { policies } of world.fake.iam.roles.values()) policies.set("leader", '{"Statement":[]}');
    expect(await runPromise(flip(leader.disks!.list(testOwner)))).toMatchObject(forbidden);
    await runPromise(infrastructureOf(world.provider).ensureIdentity!(request));
    expect(await runPromise(leader.disks!.list(testOwner))).toEqual([]);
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
async function startLeader(targetGroup?: string) {
  const made = await ensureAll(world.client(undefined, { targetGroup }));
  const { id } = await startTarget(world.provider, awsSpec("n1"), made);
  const env = { HOME: "/nonexistent", AETHER_AWS_METADATA_ENDPOINT: "http://127.0.0.1:1" };
  const leader = world.bare(env, undefined, {
    send: (sent, signal) =>
      directTransport(sent.url.port === "1" ? world.fake.metadataOf(id) : world.fake, "", () => undefined).send(sent, signal),
  });
  return { leader, made, id };
}

it("the leader may fill the target group that the file names, and one with the cluster's tag, but no other", async () => {
  world.fake.elb.addGroup("named");
  world.fake.elb.addGroup("tagged").tags = { "aether-cluster": "conform" };
  world.fake.elb.addGroup("other");
  const { leader, id } = await startLeader("named");
  for (const name of ["named", "tagged"]) await runPromise(leader.loadBalancers!.reconcile(name, testOwner, [id]));
  expect(await runPromise(flip(leader.loadBalancers!.reconcile("other", testOwner, [id])))).toMatchObject(forbidden);
});

it("the root disk is an encrypted gp3 volume, unless the image may not be read and no size is named", async () => {
  await order(world.provider, "n1", { image: "debian-13" });
  world.fake.deniedActions.push("ec2:DescribeImages");
  await order(world.provider, "n2");
  await expect(order(world.provider, "n3", { diskGiB: 50 })).rejects.toMatchObject(forbidden);
  expect(world.fake.living().map(({ disk }) => disk)).toMatchObject([{ type: "gp3", isEncrypted: true }, { sizeGiB: 8 }]);
});

it("preflight passes in a new account, and only warns of what the credentials may not make", async () => {
  const options = { makes, machine: { size: "t3.medium", image: "debian-12", publicIp: true } };
  expect(await objections(options)).toEqual([]);
  world.fake.deniedActions.push("iam:*", "ec2:CreateSecurityGroup", "elasticloadbalancing:*");
  expect(await objections(options)).toEqual(makes.map((kind) => `the ${kind}: warning`));
  await expect(ensureAll(world.provider)).rejects.toMatchObject(forbidden);
  expect(world.fake.leftovers()).toEqual([]);
});

it("preflight refuses a load balancer in private subnets, and warns of a group without SSH", async () => {
  expect(await objections({ makes, machine: { ...machine, publicIp: false, networks: ["subnet-3d4e5f60"] } })).toEqual([
    "the load balancer: no",
  ]);
  const group = world.fake.securityGroups.get("sg-0a1b2c3d");
  group.rules = group.rules.filter(({ from }) => from !== 22);
  expect(await objections({ machine: { ...machine, firewalls: ["sg-0a1b2c3d"] } })).toEqual(["the security group: warning"]);
});

it("a source that EC2 spells differently stays open", async () => {
  const ensure = infrastructureOf(world.provider).ensureFirewall(request, [
    { protocol: "tcp", port: 22, sources: ["192.0.2.7/24"] },
  ]);
  await runPromise(ensure);
  const { ref } = await runPromise(ensure);
  expect(world.fake.securityGroups.get(ref).rules.map(({ source }) => source)).toEqual([ref, "192.0.2.0/24"]);
});

it("the load balancer covers every zone, and the group's deletion waits for a terminating machine", async () => {
  const { id } = await startLeader();
  expect([...world.fake.balancers.all.values()]).toMatchObject([
    { isCrossZone: true, subnets: ["subnet-0a1b2c3d", "subnet-1b2c3d4e", "subnet-5f607182"] },
  ]);
  world.fake.vanish(id);
  await deleteAll(world.provider);
  expect(world.fake.leftovers()).toEqual([]);
});

it("nothing is made in another account than the file names", async () => {
  await expect(ensureAll(world.client(undefined, { account: "999999999999" }))).rejects.toMatchObject(forbidden);
});

it("each partition has its own addresses", () => {
  expect(vendorAddress("iam", "eu-central-1")).toBe("https://iam.amazonaws.com");
  expect(vendorAddress("ec2", "eusc-de-east-1")).toBe("https://ec2.eusc-de-east-1.amazonaws.eu");
});

it("a scan in another region does not see the role", async () => {
  await ensureAll(world.provider);
  const elsewhere = infrastructureOf(world.client(undefined, { region: "eu-west-1" }));
  expect(await runPromise(elsewhere.list("identity", testOwner))).toEqual([]);
});

it("the role is deleted also after somebody has given it further policies", async () => {
  await ensureAll(world.provider);
  world.fake.iam.addPoliciesToRoles();
  await deleteAll(world.provider);
  expect(world.fake.leftovers()).toEqual([]);
});
