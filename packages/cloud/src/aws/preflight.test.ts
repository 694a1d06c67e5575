import { runPromise } from "effect/Effect";
import { afterEach, describe, expect, it } from "vitest";
import type { PreflightMachine } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { deprecatedDebian } from "../testing/aws/catalogue.ts";
import { fakeDefaults } from "../testing/aws/fake.ts";
import { makeAwsWorld, type AwsWorld } from "../testing/aws/world.ts";

const machine: PreflightMachine = {
  size: "t4g.small",
  image: "ami-0123456789abcdef0",
  publicIp: true,
  networks: ["subnet-0a1b2c3d"],
  firewalls: ["sg-0a1b2c3d"],
  zone: "eu-central-1a",
};
const second = { networks: ["subnet-1b2c3d4e"], zone: "eu-central-1b" };

describe("preflight on AWS", () => {
  let world: AwsWorld = makeAwsWorld();
  const open = (options: Parameters<typeof makeAwsWorld>[0] = {}): void => {
    world = makeAwsWorld(options);
  };
  afterEach(async () => {
    expect(world.fake.instances.size).toBe(0);
    await world.close();
    open();
  });
  const checksOf = (machines: readonly Partial<PreflightMachine>[], more: object = {}): Promise<readonly PreflightCheck[]> => {
    const all = machines.map((one) => ({ ...machine, ...one }));
    return runPromise(world.client(undefined, { machine: all[0] ?? machine, machines: all, ...more }).preflight);
  };
  /** All but what is well. */
  const troubles = async (machines: readonly Partial<PreflightMachine>[], more?: object) =>
    (await checksOf(machines, more)).filter(({ verdict }) => verdict !== "ok");
  const told = async (machines: readonly Partial<PreflightMachine>[], more?: object) =>
    (await troubles(machines, more)).map(({ check, verdict, detail }) => `${check} ${verdict}: ${detail}`);

  it("refuses a subnet in the private network's range, and names a free range", async () => {
    const clashes = async (range: string) => (await checksOf([{}], { range })).filter(({ check }) => check === "range");
    expect(await clashes("10.112.0.0/12")).toEqual([]);
    expect(await clashes("10.0.0.0/12")).toMatchObject([{ ok: false, hint: expect.stringContaining('range = "10.64.0.0/12"') }]);
  });

  it("says who calls, whether the clocks agree, and what each zone has", async () => {
    const checks = await checksOf([{}, second]);
    expect(checks.map(({ check, ok, detail }) => `${check} ${ok}: ${detail}`)).toEqual([
      "the credentials are accepted true: arn:aws:iam::123456789012:user/ops of account 123456789012",
      "the clocks agree true: ours is 0 s ahead",
      "the credentials may create true: DryRunOperation",
      "the zone true: eu-central-1a",
      "the zone true: eu-central-1b",
      "the instance type true: t4g.small, 2 vCPU, 2 GB, in eu-central-1a, eu-central-1b",
      "the image true: ami-0123456789abcdef0",
      "the network true: subnet-0a1b2c3d with 250 free addresses",
      "the network true: subnet-1b2c3d4e with 250 free addresses",
      "the security group true: sg-0a1b2c3d",
      expect.stringContaining("the quota true"),
      "the credentials may create disks true: DryRunOperation",
    ]);
  });

  it("judges the second zone and its subnet as the first ones", async () => {
    expect(await told([{}, { ...second, zone: "mars-1a" }])).toEqual([
      "the zone no: mars-1a is no zone of the region, or has none of t4g.small",
      expect.stringContaining("the instance type warning: t4g.small, 2 vCPU, 2 GB; not in mars-1a"),
      "the network no: subnet-1b2c3d4e is in eu-central-1b, not in mars-1a",
    ]);
    expect(await told([{}, { ...second, networks: ["subnet-99999999"] }])).toEqual([
      "the network no: there is no subnet subnet-99999999",
    ]);
    const swapped = await troubles([{ networks: second.networks }, { zone: second.zone }]);
    expect(swapped.map(({ check, hint }) => [check, hint])).toEqual([
      ["the network", '[aws] subnets = ["subnet-0a1b2c3d", "subnet-1b2c3d4e"]'],
      ["the network", '[aws] subnets = ["subnet-0a1b2c3d", "subnet-1b2c3d4e"]'],
    ]);
  });

  it("names a type that is offered in place of one that is not, in the zones of the file", async () => {
    const [first, ...others] = await troubles([{ size: "t9g.large" }, { ...second, size: "t9g.large" }]);
    expect(first).toMatchObject({
      check: "the instance type",
      detail: "t9g.large is not offered in eu-central-1",
      hint: 't4g.large has 2 vCPU, 8 GB: [cloud] instance_type = "t4g.large"',
    });
    expect(others).toEqual([]);
    expect(await told([{}, second, { size: "t3.large" }, { ...second, size: "t3.large" }])).toEqual([
      "the instance type warning: t3.large, 2 vCPU, 8 GB; not in eu-central-1b",
      "the image no: ami-0123456789abcdef0 is for arm64, and t3.large has x86_64",
    ]);
  });

  it("finds a deprecated image, which the vendor shows only to who asks for it by its id", async () => {
    expect(await told([{ image: deprecatedDebian }])).toEqual([
      `the image warning: ${deprecatedDebian} is deprecated since 1969-10-01`,
    ]);
    expect(await told([{ image: "ami-9" }])).toEqual(["the image no: there is no image ami-9 for t4g.small in eu-central-1"]);
  });

  it("warns when no security group lets this computer in, and refuses one that cannot be had", async () => {
    const [warning] = await troubles([{ firewalls: [] }]);
    expect(warning).toMatchObject({ check: "the security group", ok: true, verdict: "warning" });
    expect(warning?.detail).toContain("lets only its own members in");
    expect(await told([{ firewalls: ["sg-1a1b2c3d"] }])).toEqual([
      "the security group warning: sg-1a1b2c3d lets no address in on port 7400: this command does not reach the nodes",
    ]);
    expect(await told([{}], { nodePort: 8400 })).toEqual([
      expect.stringContaining("sg-0a1b2c3d lets no address in on port 8400"),
    ]);
    expect(await told([{ firewalls: ["sg-99999999", "sg-2a1b2c3d"] }])).toEqual([
      "the security group no: there is no security group sg-99999999",
      "the security group no: sg-2a1b2c3d belongs to vpc-99999999, and the machines are in vpc-0a1b2c3d",
    ]);
  });

  it("wants room in a subnet, and a default network where none is named", async () => {
    const full = { ...second, networks: ["subnet-2c3d4e5f"] };
    expect(await told([full])).toEqual(["the network no: subnet-2c3d4e5f has no free address"]);
    expect(await told([{}, full])).toEqual(["the network warning: subnet-2c3d4e5f has no free address"]);
    expect(await told([{ networks: [] }])).toEqual([]);
    open({ hasDefaultVpc: false, aheadMs: 7_200_000 });
    expect(await told([{ networks: [] }])).toEqual([
      "the clocks agree no: ours is 7200 s behind",
      "the network no: there is no default VPC; name a subnet",
    ]);
  });

  it("warns where machines would not reach the internet", async () => {
    const nat = { networks: ["subnet-3d4e5f60"] };
    expect(await told([{ ...nat, publicIp: false }])).toEqual([]);
    expect(await told([nat])).toEqual([
      "the way out warning: subnet-3d4e5f60 has no route to an internet gateway: public addresses lead nowhere there",
    ]);
    expect(await told([{ publicIp: false }])).toEqual([
      expect.stringContaining("the way out warning: subnet-0a1b2c3d has no route to a NAT gateway"),
    ]);
  });

  it("says what credentials may not, and of whose account they are", async () => {
    expect(await told([{}], { account: "999999999999" })).toEqual(["the account no: 123456789012, and it must be 999999999999"]);
    open({ mayCreate: false });
    expect((await troubles([{}])).map(({ check }) => check)).toEqual(["the credentials may create"]);
    open({ keys: { ...fakeDefaults.keys, secretAccessKey: "another" } });
    expect((await troubles([{}])).map(({ check }) => check)).toEqual(["the credentials are accepted"]);
  });
});
