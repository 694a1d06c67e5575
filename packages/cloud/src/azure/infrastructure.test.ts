import { flip, runPromise } from "effect/Effect";
import { afterEach, describe, expect, it } from "vitest";
import { resourceKinds } from "../contract/infrastructure.ts";
import { labelKeys } from "../contract/labels.ts";
import type { CloudProvider } from "../contract/provider.ts";
import { group, type FakeAzureOptions } from "../testing/azure/fake.ts";
import { azureMachine, azureSpec, makeAzureWorld, noFaults, unregistered, type AzureWorld } from "../testing/azure/world.ts";
import { diskLifeCycle } from "../testing/disk-conformance.ts";
import {
  changePorts,
  deleteAll,
  ensureAll,
  infrastructureConformance,
  infrastructureOf,
  startTarget,
  testOwner,
} from "../testing/infrastructure-conformance.ts";
import { noMachines, type Boot } from "../testing/machines.ts";
import { objectTypes } from "./objects.ts";
import type { AzureOptions } from "./options.ts";
import { leaderActions } from "./permissions.ts";

for (const isNew of [true, false]) {
  infrastructureConformance(isNew ? "Azure, in a new subscription" : "Azure, in a shared resource group", () => {
    const world = makeAzureWorld(isNew ? { unregistered } : {});
    const { fake } = world;
    return {
      client: (plan, cluster) =>
        isNew
          ? world.client(plan, { cluster, resourceGroup: `aether-${cluster}` })
          : withoutIdentity(world.client(plan, { cluster })),
      spec: azureSpec,
      leftovers: () => fake.leftovers(),
      traffic: () => fake.traffic(),
      disown: ({ kind }) => {
        if (kind === "placement-group") return;
        const types = [objectTypes[kind].type, objectTypes.address.type];
        for (const object of fake.objects.all.values()) if (types.some((type) => object.id.includes(type))) object.tags = {};
      },
      close: () => world.close(),
    };
  });
}

function withoutIdentity(provider: CloudProvider): CloudProvider {
  const { ensureIdentity: _ensureIdentity, ...infrastructure } = infrastructureOf(provider);
  return { ...provider, infrastructure };
}

let world: AzureWorld;
const newGroup = { resourceGroup: "aether-conform" };
const unnamed = { machine: { ...azureMachine, networks: ["aether/default"] }, makes: resourceKinds };
const asLeader = {
  credentials: { kind: "managed", client: null },
  env: { AETHER_AZURE_METADATA_ENDPOINT: "http://127.0.0.1:1" },
} as const;

function open(options: Partial<AzureOptions> = {}, fake: Partial<FakeAzureOptions> = {}): CloudProvider {
  world = makeAzureWorld(fake);
  return world.client(noFaults, options);
}

const findings = async ({ preflight }: CloudProvider): Promise<readonly string[]> =>
  (await runPromise(preflight)).filter(({ verdict }) => verdict !== "ok").map(({ verdict, check }) => `${verdict}: ${check}`);

describe("Azure's infrastructure", () => {
  afterEach(() => world.close());

  it("needs neither a resource group nor registered services", async () => {
    expect(await findings(open({ ...newGroup, ...unnamed }))).toEqual([]);
    const provider = open({ ...newGroup, ...unnamed }, { unregistered });
    expect(new Set(await findings(provider))).toEqual(new Set(["warning: the resource provider"]));
    expect(await runPromise(provider.compute.list(testOwner))).toEqual([]);
    await deleteAll(provider);
    await ensureAll(provider);
    expect(await findings(provider)).toEqual([]);
    await deleteAll(provider);
    expect(await runPromise(provider.compute.list(testOwner))).toEqual([]);
  });

  it("makes no network where the subnet aether/default exists", async () => {
    const provider = open(unnamed);
    world.fake.group.networks.get("aether")?.subnets.set("default", {});
    expect(await findings(provider)).toEqual([]);
    await expect(ensureAll(provider)).rejects.toMatchObject({ _tag: "Conflict", kind: "exists" });
    expect(world.fake.leftovers()).toEqual([]);
  });

  it("keeps a resource group that holds something else, and deletes it with the last cluster of its name", async () => {
    const provider = open(newGroup);
    const rebuilt = { ...testOwner, [labelKeys.clusterId]: "f".repeat(32) };
    await ensureAll(provider);
    await ensureAll(provider, rebuilt);
    await deleteAll(provider);
    expect(world.fake.leftovers()).toContain("virtualNetworks aether-conform-ffffffff");
    expect(await runPromise(infrastructureOf(provider).list("network", testOwner))).toEqual([]);
    await deleteAll(provider, rebuilt);
    expect(world.fake.leftovers()).toEqual([]);
  });

  it("keeps an empty resource group that a person has made", async () => {
    const provider = open(newGroup);
    await ensureAll(provider);
    for (const object of world.fake.objects.ofType("resourcegroups")) object.tags = {};
    await deleteAll(provider);
    expect(world.fake.leftovers()).toEqual(["resourcegroups aether-conform"]);
  });

  it("lets the leader do its work under the made identity, and no more", async () => {
    const made = await ensureAll(open());
    const leader = world.client(noFaults, asLeader);
    const { id } = await startTarget(leader, azureSpec("n1"), made);
    const { ref } = await changePorts(leader, made);
    for (const action of ["reboot", "stop-hard", "start"] as const) await runPromise(leader.compute.power(id, action));
    await runPromise(leader.compute.label(id, { set: { "aether-ring": "blue" } }));
    expect(await runPromise(leader.compute.list(testOwner))).toMatchObject([{ state: "running" }]);
    await runPromise(leader.loadBalancers!.reconcile(ref, testOwner, []));
    await runPromise(leader.compute.delete(id));

    const forbidden = { _tag: "Auth", kind: "forbidden" };
    const withOtherIdentity = azureSpec("n2", { machine: { ...azureMachine, identity: "aether-node" } });
    expect(await runPromise(flip(leader.compute.ensure(withOtherIdentity)))).toMatchObject(forbidden);
    await expect(ensureAll(leader)).rejects.toMatchObject(forbidden);
    await expect(deleteAll(leader)).rejects.toMatchObject(forbidden);
  });

  it("gives the calls of disks to an identity whose role lacks them", async () => {
    const provider = open();
    await ensureAll(provider);
    const leader = world.client(noFaults, asLeader);
    const actions = leaderActions.filter((action) => !action.includes("attachDetach"));
    for (const role of world.fake.objects.ofType("roleDefinitions"))
      Object.assign(role.properties, { permissions: [{ actions }] });
    await expect(diskLifeCycle(leader, azureSpec("n1"))).rejects.toMatchObject({ _tag: "Auth", kind: "forbidden" });
    await ensureAll(provider);
    await diskLifeCycle(leader, azureSpec("n1"));
  });

  it("warns a Contributor, and makes no identity that would get no role", async () => {
    const provider = open(unnamed, { forbidden: ["Microsoft.Authorization/roleAssignments/write"] });
    expect(await findings(provider)).toEqual(["warning: making the identity"]);
    await expect(ensureAll(provider)).rejects.toMatchObject({ _tag: "Auth", kind: "forbidden" });
    expect(world.fake.objects.ofType("userAssignedIdentities")).toEqual([]);
  });

  it("makes no identity for machines that use another resource group", async () => {
    const provider = open({
      ...newGroup,
      machine: { ...azureMachine, image: `${group}/providers/Microsoft.Compute/images/golden` },
    });
    await expect(ensureAll(provider)).rejects.toMatchObject({ message: expect.stringContaining("set [azure] identity") });
  });

  it.each([{}, { ...testOwner, [labelKeys.cluster]: "other" }])(
    "makes no identity in a person's group beside an object tagged %j",
    async (tags) => {
      const provider = open();
      await runPromise(provider.compute.ensure(azureSpec("n1")));
      for (const machine of world.fake.compute.machines.values()) machine.tags = tags;
      const message = expect.stringMatching(/also holds conform-n1.*set \[azure\] identity/);
      await expect(ensureAll(provider)).rejects.toMatchObject({ _tag: "Auth", kind: "forbidden", message });
      expect(world.fake.objects.ofType("userAssignedIdentities")).toEqual([]);
    },
  );

  it("balances to a machine that has the address of a deleted one", async () => {
    const provider = open({}, { machines: { ...noMachines, boot: () => "10.0.0.4" } });
    const made = await ensureAll(provider);
    await startTarget(provider, azureSpec("n1"), made);
    world.fake.compute.vanish("conform-n1");
    const { facts } = await startTarget(provider, azureSpec("n2"), made);
    expect(world.fake.traffic().balancedPorts[0]?.targets).toEqual([facts["vmId"]]);
  });

  it("warns of a security group that shuts out the login", async () => {
    const provider = open();
    world.fake.group.securityGroups.set("nodes", ["7400"]);
    expect(await findings(provider)).toEqual(["warning: the firewall"]);
  });
});

describe("a disk at Azure", () => {
  afterEach(() => world.close());
  const large = `${group}/providers/Microsoft.Compute/images/golden`;
  const ofGallery = `${group}/providers/Microsoft.Compute/galleries/ours/images/aether/versions/1.0.0`;

  it.each([
    [{}, 40],
    [{ diskGiB: 100 }, 100],
    [{ image: large }, 64],
  ])("with %j has %i GiB", async (order, diskGiB) => {
    const boots: Boot[] = [];
    const boot = (booted: Boot): null => {
      boots.push(booted);
      return null;
    };
    const { compute } = open({}, { machines: { ...noMachines, boot } });
    await runPromise(compute.ensure(azureSpec("n1", { machine: { ...azureMachine, ...order } })));
    expect(boots).toMatchObject([{ diskGiB, network: { publicAddress: "nat" } }]);
  });

  it.each([azureMachine.image, large, ofGallery])("is refused below the size of %s", async (image) => {
    const machine = { ...azureMachine, image, diskGiB: 20 };
    const provider = open({ machine });
    expect(await findings(provider)).toEqual(["no: the disk"]);
    expect(await runPromise(flip(provider.compute.ensure(azureSpec("n1", { machine }))))).toMatchObject({ _tag: "Invalid" });
  });
});
