/** What preflight says of a cluster on Google Cloud before the first machine is made, and which way out it names. */
import { runPromise } from "effect/Effect";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { verdictOf } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { region, type FakeGcpOptions } from "../testing/gcp/fake.ts";
import { networkUrl } from "../testing/gcp/project.ts";
import { machine, makeGcpWorld, noFaults, zones, type GcpClientOptions, type GcpWorld } from "../testing/gcp/world.ts";
import type { WantedMachine } from "./preflight-parts.ts";

const [b = "", c = ""] = zones;
const account = "aether-node@fleet-production.iam.gserviceaccount.com";

interface DesiredMachines extends Partial<WantedMachine> {
  readonly sizes?: readonly string[];
  readonly zones?: readonly string[];
}

/** Every size in every zone, as a cluster file's machines are. */
function machinesOf({ sizes = ["e2-medium"], zones: wanted = zones, ...rest }: DesiredMachines): GcpClientOptions {
  const machines = sizes.flatMap((size) => wanted.map((zone) => ({ ...machine, ...rest, size, zone })));
  return { machine: machines[0] ?? machine, machines };
}

describe("GCP's preflight", () => {
  let world: GcpWorld;
  const open = (options: Partial<FakeGcpOptions> = {}): void => void (world = makeGcpWorld(options));
  beforeEach(() => open());
  afterEach(async () => {
    expect(world.fake.calls.filter((call) => call === "POST /instances")).toEqual([]);
    await world.close();
  });
  const checksOf = (desired: DesiredMachines, options: GcpClientOptions = {}): Promise<readonly PreflightCheck[]> =>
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
    const desired = { sizes: ["e2-medium", "n2-standard-2"], networks: ["nodes"], firewalls: ["aether"], identity: account };
    const checks = await checksOf(desired);
    expect(checks.filter(({ hint }) => hint !== undefined)).toEqual([]);
    expect(checks.map(({ check, detail }) => `${check}: ${detail}`)).toEqual([
      "the credentials are accepted: the login of gcloud auth application-default, project fleet-production",
      "the clock: the vendor's is 0 s ahead of ours",
      "the credentials may create: all permissions that are needed",
      `the service account: ${account}, which nodes may be given`,
      `the zone: ${b}`,
      `the zone: ${c}`,
      `the machine type: e2-medium, 2 vCPU, 4 GB, in ${b}, ${c}`,
      `the machine type: n2-standard-2, 2 vCPU, 8 GB, in ${b}, ${c}`,
      "the image: ubuntu-os-cloud/ubuntu-2404-lts-amd64, now ubuntu-2404-noble-amd64-v20260101, for X86_64",
      "the quotas: CPUS 0 of 24 used, 2 more needed",
      "the quotas: IN_USE_ADDRESSES 0 of 8 used, 1 more needed",
      `the subnet: nodes in ${region}`,
      "the firewall: fleet-aether lets port 7400 through",
    ]);
  });

  it.each<[string, DesiredMachines, readonly string[]]>([
    [
      "a second zone that is none",
      { zones: [b, `${region}-x`] },
      [`NO the zone: ${region}-x is no zone of the region → [cloud] zones = ["${b}", "${c}"]`],
    ],
    [
      "a second size that is withdrawn",
      { sizes: ["e2-medium", "n5-standard-2"] },
      [
        "NO the machine type: n5-standard-2 is sold in none of the zones; the nearest is n4-standard-2 with 2 vCPU, 8 GB → " +
          '[cloud] other_instance_types = ["n4-standard-2"]',
      ],
    ],
    [
      "the size of another vendor",
      { sizes: ["cx31"] },
      [
        "NO the machine type: cx31 is sold in none of the zones; the nearest is e2-standard-2 with 2 vCPU, 8 GB → " +
          '[cloud] instance_type = "e2-standard-2"',
      ],
    ],
    [
      "a size that one zone does not have",
      { sizes: ["n4-standard-4"] },
      [
        `NO the zone: ${b} has none of n4-standard-4 → [cloud] zones = ["${c}"]`,
        `warned the machine type: n4-standard-4, 4 vCPU, 16 GB; not in ${b} → nodes that begin there get another zone or size`,
      ],
    ],
    [
      "an image that is none",
      { image: "ubuntu-os-cloud/ubuntu-2604-lts-amd64" },
      [
        "NO the image: there is no image ubuntu-os-cloud/ubuntu-2604-lts-amd64 that can be used → " +
          '[cloud] image = "ubuntu-os-cloud/ubuntu-2404-lts-amd64"',
      ],
    ],
    [
      "an image for other processors",
      { sizes: ["e2-medium", "c4a-standard-2"] },
      [
        "NO the image: ubuntu-os-cloud/ubuntu-2404-lts-amd64 is for X86_64, and c4a-standard-2 has ARM64 → " +
          '[cloud] image = "ubuntu-os-cloud/ubuntu-2404-lts-arm64"',
      ],
    ],
    [
      "a disk that one of the sizes does not start from",
      { sizes: ["e2-medium", "n4-standard-2"], diskType: "pd-ssd" },
      ['NO the disk type: n4-standard-2 does not start from pd-ssd → [gcp] disk_type = "hyperdisk-balanced"'],
    ],
    [
      "a disk that is none",
      { diskType: "pd-fast" },
      [`NO the disk type: pd-fast is no kind of disk in ${b} → [gcp] disk_type = "pd-balanced"`],
    ],
    [
      "a subnet that is none",
      { networks: ["node"] },
      [`NO the subnet: there is no subnet node in ${region} → [gcp] subnet = "nodes"`],
    ],
    [
      "a subnet of another region",
      { networks: ["projects/fleet-production/regions/us-east1/subnetworks/far"] },
      [`NO the subnet: far is in us-east1, not in ${region} → [gcp] subnet = "default"`],
    ],
    [
      "a network whose subnets people make",
      { networks: ["global/networks/fleet"], firewalls: ["aether"] },
      ['NO the network: fleet has subnets of its own making: one must be named → [gcp] subnet = "nodes"'],
    ],
    [
      "a network that is none",
      { networks: ["global/networks/fleets"] },
      ['NO the network: there is no network fleets → [gcp] subnet = "nodes"'],
    ],
    [
      "a tag that no firewall rule is for",
      { networks: ["nodes"], firewalls: ["web"] },
      [
        "warned the firewall: no rule of fleet lets port 7400 through: nodes could not be reached → " +
          "gcloud compute firewall-rules create aether --project fleet-production --network fleet --allow tcp:7400 --target-tags web",
      ],
    ],
    [
      "no way to the internet",
      { publicIp: false },
      [
        `warned the way to the internet: machines have no public address, and default has no NAT gateway in ${region} → ` +
          `gcloud compute routers create aether --project fleet-production --region ${region} --network default && ` +
          `gcloud compute routers nats create aether --project fleet-production --region ${region} --router aether ` +
          "--auto-allocate-nat-external-ips --nat-all-subnet-ip-ranges",
      ],
    ],
    [
      "a service account that is none",
      { identity: "nodes@other-project.iam.gserviceaccount.com" },
      [
        "NO the service account: nodes@other-project.iam.gserviceaccount.com is not there → " +
          "gcloud iam service-accounts create nodes --project other-project",
      ],
    ],
  ])("finds %s", async (_, desired, expected) => {
    expect(await told(desired)).toEqual(expected);
  });

  it("names the region that was meant, and judges nothing in one that is none", async () => {
    const checks = await told({}, { region: "europe-west33" });
    expect(checks).toContain('NO the region: europe-west33 is no region of the vendor\'s → [cloud] region = "europe-west3"');
    expect(checks.filter((check) => check.includes("machine type"))).toEqual([]);
  });

  it("is content with a NAT gateway, and with a rule for addresses inside when nodes have no other", async () => {
    world.fake.project.routers.push({ name: "out", network: networkUrl("default"), nats: [{ name: "all" }] });
    world.fake.project.firewalls.splice(1);
    expect(await told({ publicIp: false })).toEqual([]);
    expect(await told({})).toEqual([
      expect.stringMatching(/^warned the firewall: no rule of default lets port 7400 through from outside/) as string,
    ]);
  });

  it("asks on the service account and the subnet what may be given there alone, and on the project the rest", async () => {
    open({ lacking: ["compute.instances.delete", "compute.subnetworks.useExternalIp", "iam.serviceAccounts.actAs"] });
    expect(await told({ identity: account })).toEqual([
      "NO the credentials may create: lacking: compute.instances.delete → give whoever runs this the role of docs/guides/providers/gcp.md",
      `NO the service account: ${account}: lacking iam.serviceAccounts.actAs on it, or there is no such account → gcloud iam service-accounts ` +
        `add-iam-policy-binding ${account} --member user:YOU@example.com --role roles/iam.serviceAccountUser`,
      `NO the subnet: default: lacking compute.subnetworks.useExternalIp → gcloud compute networks subnets add-iam-policy-binding ` +
        `default --project fleet-production --region ${region} --role roles/compute.networkUser --member user:YOU@example.com`,
    ]);
    open({ lacking: ["iam.serviceAccounts.actAs"] });
    expect(await told({})).toEqual([]);
  });

  it("refuses nothing because it may not look", async () => {
    const refused = /networks|subnetworks|firewalls|routers|serviceAccounts|v3/;
    const blind = world.client(
      ({ url }) => (refused.test(url.pathname) ? { kind: "refuse-before", status: 403, headers: {} } : undefined),
      machinesOf({ identity: account }),
    );
    const checks = await runPromise(blind.preflight);
    expect(checks.filter(({ ok }) => !ok)).toEqual([]);
    const warned = checks.filter((check) => verdictOf(check) === "warning").map(({ check }) => check);
    expect(warned).toEqual(["the credentials may create", "the service account", "the network"]);
  });

  it("counts the quota for all machines that are to be made, and stops only where no size has enough", async () => {
    const short = /CPUS 0 of 24 used, 26 more needed/;
    expect(await told({}, { count: 13 })).toEqual([
      expect.stringMatching(short) as string,
      expect.stringMatching(/ADDRESSES/) as string,
    ]);
    expect(await told({}, { count: 4 })).toEqual([]);
  });

  it("is asked of a project that may be seen, with a clock that is right", async () => {
    expect((await told({}, { project: "somebody-elses" })).map((text) => text.split(":")[0])).toEqual([
      "NO the credentials are accepted",
    ]);
    open({ aheadMs: 301_000 });
    expect(await told({})).toEqual(["NO the clock: the vendor's is 301 s ahead of ours → set this computer's clock"]);
  });
});
