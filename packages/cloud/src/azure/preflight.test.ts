/** What preflight says of a cluster on Azure before the first machine is made, and which way out it names. */
import { runPromise } from "effect/Effect";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { verdictOf } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { operator, place, reader, type FakeAzureOptions } from "../testing/azure/fake.ts";
import { azureMachine, makeAzureWorld, noFaults, secretOf, type AzureWorld } from "../testing/azure/world.ts";
import type { AzureOptions, WantedMachine } from "./options.ts";

const { subscription, resourceGroup } = place;
const scope = `/subscriptions/${subscription}/resourceGroups/${resourceGroup}`;
const ofGroup = `--subscription ${subscription} --resource-group ${resourceGroup} --location westeurope`;
const openIn = (name: string): string =>
  `az network nsg rule create --subscription ${subscription} --resource-group ${resourceGroup} --nsg-name ${name} --name aether ` +
  "--priority 200 --access Allow --protocol Tcp --destination-port-ranges 7400";
const ubuntu = "Canonical:ubuntu-24_04-lts:server:latest";
const usual = { ...azureMachine, image: ubuntu };

interface DesiredMachines extends Partial<WantedMachine> {
  readonly sizes?: readonly string[];
  readonly zones?: readonly string[];
}

/** Every size in every zone, as a cluster file's machines are. */
function machinesOf({ sizes = ["Standard_B2s_v2"], zones = ["1", "2"], ...rest }: DesiredMachines): Partial<AzureOptions> {
  const machines = sizes.flatMap((size) => zones.map((zone) => ({ ...usual, ...rest, size, zone })));
  return { machine: machines[0] ?? usual, machines };
}

describe("Azure's preflight", () => {
  let world: AzureWorld;
  const open = (options: Partial<FakeAzureOptions> = {}): void => void (world = makeAzureWorld(options));
  beforeEach(() => open());
  afterEach(async () => {
    expect(world.fake.compute.made).toEqual([]);
    await world.close();
  });
  const checksOf = (desired: DesiredMachines, options: Partial<AzureOptions> = {}): Promise<readonly PreflightCheck[]> =>
    runPromise(world.client(noFaults, { ...machinesOf(desired), ...options }).preflight);
  /** "check: detail → hint" of all that are not simply well. */
  const told = async (...desired: Parameters<typeof checksOf>): Promise<readonly string[]> =>
    (await checksOf(...desired))
      .filter((check) => verdictOf(check) !== "ok")
      .map(({ check, ok, detail, hint = "" }) => `${ok ? "warned" : "NO"} ${check}: ${detail} → ${hint}`);

  it("refuses a subnet in the private network's range, and names a free range", async () => {
    const clashes = async (range: string) => (await checksOf({}, { range })).filter(({ check }) => check === "range");
    expect(await clashes("10.112.0.0/12")).toEqual([]);
    expect(await clashes("10.0.0.0/12")).toMatchObject([{ ok: false, hint: expect.stringContaining('range = "10.64.0.0/12"') }]);
  });

  it("has nothing to say against the documented cluster, and names each thing that it has looked at", async () => {
    const checks = await checksOf({
      sizes: ["Standard_B2s_v2", "Standard_D2s_v5"],
      firewalls: ["nodes"],
      identity: "aether-node",
    });
    expect(checks.filter(({ hint }) => hint !== undefined)).toEqual([]);
    expect(checks.map(({ check, detail }) => `${check}: ${detail}`)).toEqual([
      `the credentials are accepted: application ${operator.client} of directory ${place.tenant}`,
      "the subscription: Fleet is Enabled",
      "the clocks agree: they differ by 0 s",
      ...["Compute", "Network", "ManagedIdentity", "KeyVault"].map(
        (service) => `the resource provider: Microsoft.${service} is registered`,
      ),
      `the resource group: ${resourceGroup} in westeurope`,
      "what may be done in the resource group: all that is needed",
      "the identity: aether-node, which nodes may be given",
      "the zone: 1",
      "the zone: 2",
      "the size: Standard_B2s_v2, 2 vCPU, 8 GB",
      "the size: Standard_D2s_v5, 2 vCPU, 8 GB",
      "quota: Standard Bsv2 Family vCPUs: 200 of 200 left, 2 needed",
      "quota: Total Regional vCPUs: 200 of 200 left, 2 needed",
      `the image: ${ubuntu}, now 0.20260101.1, for x64`,
      "the subnet: nodes",
      "the security group: nodes",
      "the firewall: port 7400 is open in nodes",
    ]);
  });

  it.each<[string, DesiredMachines, readonly string[]]>([
    [
      "a second zone that is none",
      { zones: ["1", "4"] },
      ['NO the zone: 4 is no zone of westeurope → [cloud] zones = ["1", "2", "3"]'],
    ],
    [
      "a size that new subscriptions may not have",
      { sizes: ["Standard_B2s"] },
      [
        "NO the size: Standard_B2s is not for this subscription in westeurope (NotAvailableForSubscription); the nearest is " +
          'Standard_B2ls_v2 with 2 vCPU, 4 GB → [cloud] instance_type = "Standard_B2ls_v2"',
      ],
    ],
    [
      "a second size that is withdrawn",
      { sizes: ["Standard_B2s_v2", "Standard_D2s_v2"] },
      [
        "NO the size: Standard_D2s_v2 is not sold in westeurope; the nearest is Standard_D2s_v6 with 2 vCPU, 8 GB → " +
          '[cloud] other_instance_types = ["Standard_D2s_v6"]',
      ],
    ],
    [
      "the size of another vendor",
      { sizes: ["cx31"] },
      [
        "NO the size: cx31 is not sold in westeurope; the nearest is Standard_D2s_v6 with 2 vCPU, 8 GB → " +
          '[cloud] instance_type = "Standard_D2s_v6"',
      ],
    ],
    [
      "a zone that sells none of the sizes",
      { zones: ["1", "3"] },
      [
        'NO the zone: 3 has none of Standard_B2s_v2 → [cloud] zones = ["1", "2"]',
        "warned the size: Standard_B2s_v2, 2 vCPU, 8 GB; not in zone 3 → nodes that begin there get another zone or size",
      ],
    ],
    [
      "an image for other processors",
      { sizes: ["Standard_B2s_v2", "Standard_D2ps_v5"] },
      [
        `NO the image: ${ubuntu} is for x64, and Standard_D2ps_v5 has Arm64 → ` +
          '[cloud] image = "Canonical:ubuntu-24_04-lts:server-arm64:latest"',
      ],
    ],
    [
      "an image that is none",
      { image: "Canonical:ubuntu-26_04-lts:server:latest" },
      [
        "NO the image: there is no image Canonical:ubuntu-26_04-lts:server:latest in westeurope → " +
          `[cloud] image = "${ubuntu}"`,
      ],
    ],
    [
      "an image of the older generation for a size of the newer",
      { sizes: ["Standard_D2s_v6"], zones: ["1"], image: "Canonical:ubuntu-24_04-lts:server-gen1:latest" },
      [
        "NO the image: Canonical:ubuntu-24_04-lts:server-gen1:latest is of generation V1, and Standard_D2s_v6 starts only V2 → " +
          `[cloud] image = "${ubuntu}"`,
      ],
    ],
    [
      "an image that cannot start from the size's disks",
      { sizes: ["Standard_D2s_v6"], zones: ["1"], image: "Debian:debian-12:12-gen2:latest" },
      [
        "NO the image: Debian:debian-12:12-gen2:latest cannot start from NVMe, and Standard_D2s_v6 has nothing else → " +
          "leave [cloud] image out: Ubuntu's is taken then",
      ],
    ],
    [
      "a subnet that is none",
      { networks: ["aether/node"] },
      ['NO the subnet: aether has no subnet node → [azure] subnet = "nodes"'],
    ],
    [
      "a network that is none",
      { networks: ["aethers/nodes"] },
      ['NO the network: there is no virtual network aethers → [azure] vnet = "aether"'],
    ],
    [
      "a network of another region",
      { networks: ["far/nodes"] },
      ['NO the network: far is in eastus, not in westeurope → [azure] vnet = "aether"'],
    ],
    [
      "a security group that is none",
      { firewalls: ["none"] },
      [`NO the security group: there is no security group none → az network nsg create ${ofGroup} --name none`],
    ],
    [
      "a security group that keeps the port closed",
      { firewalls: ["closed"] },
      [`warned the firewall: port 7400 is closed in closed: nodes could not be reached from outside → ${openIn("closed")}`],
    ],
    [
      "public addresses that nothing opens",
      { networks: ["aether/private"] },
      [
        "warned the firewall: neither the file nor the subnet has a security group: public addresses are closed without one → " +
          `az network nsg create ${ofGroup} --name nodes && ${openIn("nodes")}, then [azure] security_group = "nodes"`,
      ],
    ],
    [
      "no way to the internet",
      { networks: ["aether/private"], publicIp: false },
      [
        "warned the way to the internet: machines have no public address, and the subnet private is private and has no NAT gateway → " +
          `az network public-ip create ${ofGroup} --name out --sku Standard && ` +
          `az network nat gateway create ${ofGroup} --name out --public-ip-addresses out && az network vnet subnet update ` +
          `--ids ${scope}/providers/Microsoft.Network/virtualNetworks/aether/subnets/private --nat-gateway out`,
      ],
    ],
    ["a NAT gateway, which is the way to the internet", { networks: ["aether/out"], publicIp: false }, []],
    [
      "an identity that is none",
      { identity: "nobody" },
      [
        "NO the identity: there is no identity nobody → " +
          `az identity create --subscription ${subscription} --resource-group ${resourceGroup} --name nobody`,
      ],
    ],
  ])("finds %s", async (_, desired, expected) => {
    expect(await told(desired)).toEqual(expected);
  });

  it("names the resource providers that a new subscription has not registered, and judges nothing of theirs", async () => {
    open({ unregistered: ["Microsoft.Compute", "Microsoft.KeyVault"] });
    const register = (service: string): string =>
      `${service} is NotRegistered → az provider register --subscription ${subscription} --namespace ${service} --wait`;
    expect(await told({})).toEqual([
      `NO the resource provider: ${register("Microsoft.Compute")}`,
      `warned the resource provider: ${register("Microsoft.KeyVault")}`,
    ]);
    expect(await told({}, { vault: null })).toHaveLength(1);
  });

  it("names the region that was meant", async () => {
    const checks = await told({}, { region: "westeurop" });
    expect(checks).toEqual(['NO the region: westeurop has no virtual machines → [cloud] region = "westeurope"']);
  });

  it("asks of each thing whether machines may be tied to it, and of the group the rest", async () => {
    open({
      forbidden: [
        "Microsoft.Compute/virtualMachines/delete",
        "Microsoft.Network/virtualNetworks/subnets/join/action",
        "Microsoft.ManagedIdentity/userAssignedIdentities/assign/action",
      ],
    });
    const assign = (role: string, at: string): string =>
      `az role assignment create --assignee ${operator.client} --role ${role} --scope ${scope}${at}`;
    expect(await told({ identity: "aether-node" })).toEqual([
      `NO what may be done in the resource group: not Microsoft.Compute/virtualMachines/delete → ${assign("Aether", "")}`,
      "NO the identity: aether-node: it may not be given to machines → " +
        assign('"Managed Identity Operator"', "/providers/Microsoft.ManagedIdentity/userAssignedIdentities/aether-node"),
      "NO the subnet: nodes: not Microsoft.Network/virtualNetworks/subnets/join/action → " +
        assign('"Network Contributor"', "/providers/Microsoft.Network/virtualNetworks/aether/subnets/nodes"),
    ]);
  });

  it("refuses nothing because it may not look at it", async () => {
    const hidden = /skus|virtualNetworks|userAssignedIdentities|providers\/Microsoft\.\w+$|permissions/;
    const blind = world.client(
      ({ url }) => (hidden.test(url.pathname) ? { kind: "refuse-before", status: 403, headers: {} } : undefined),
      machinesOf({ identity: "aether-node" }),
    );
    const checks = await runPromise(blind.preflight);
    expect(checks.filter(({ ok }) => !ok)).toEqual([]);
    expect([...new Set(checks.filter((check) => verdictOf(check) === "warning").map(({ check }) => check))]).toEqual([
      "the resource provider",
      "what may be done in the resource group",
      "the identity",
      "the size",
      "the subnet",
    ]);
  });

  it("counts the quota for all machines that are to be made", async () => {
    open({ machinesMax: 4 });
    expect(await told({}, { count: 4 })).toEqual([]);
    const short = /8 of 8 left, 10 needed/;
    expect(await told({}, { count: 5 })).toEqual([
      expect.stringMatching(short) as string,
      expect.stringMatching(short) as string,
    ]);
  });

  it("is asked as somebody who may see the group", async () => {
    const names = async (options: Partial<AzureOptions>) => (await told({}, options)).map((text) => text.split(":")[0]);
    expect(await names({ subscription: "00000000-0000-0000-0000-000000000000" })).toEqual(["NO the credentials are accepted"]);
    expect(await names({ resourceGroup: "none" })).toContain("NO the resource group");
    expect(await names({ credentials: secretOf(reader) })).toEqual([
      "NO what may be done in the resource group",
      "NO the subnet",
    ]);
  });
});
