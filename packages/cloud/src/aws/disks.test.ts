import { flip, runPromise } from "effect/Effect";
import { describe, expect, it } from "vitest";
import { clusterLabels } from "../contract/labels.ts";
import type { MachineSpec } from "../contract/provider.ts";
import { actionOf } from "../testing/aws/front.ts";
import { awsSpec, cluster, makeAwsWorld } from "../testing/aws/world.ts";
import { diskConformance, startMachine } from "../testing/disk-conformance.ts";

const specOf = (name: string, other: Partial<MachineSpec>) => awsSpec(name, { machine: { ...awsSpec(name).machine!, ...other } });

diskConformance("aws", (machines) => {
  const world = makeAwsWorld({ machines });
  return {
    ...world,
    specInOtherZone: (name) => Promise.resolve(specOf(name, { networks: ["subnet-1b2c3d4e"] })),
    cause: (failure) => world.fake.volumes.cause(failure),
    diskNames: () => [...world.fake.volumes.all.values()].map(({ tags }) => tags["Name"] ?? ""),
  };
});

async function makeStory(machine: Partial<MachineSpec> = {}) {
  const world = makeAwsWorld();
  const one = await startMachine(world.provider, specOf("n1", machine));
  const spec = { name: "data", beside: one.id, sizeGiB: 10, labels: clusterLabels(cluster.name) };
  return { ...world, one, spec, disks: world.provider.disks!, volumes: world.fake.volumes };
}

describe("EBS volumes", () => {
  it("are encrypted gp3, and are found by their id and not by the requested device", async () => {
    const { disks, volumes, one, spec } = await makeStory();
    const { ref } = await runPromise(disks.ensure(spec));
    expect(volumes.get(ref)).toMatchObject({ type: "gp3", isEncrypted: true });
    expect(await runPromise(disks.attach(ref, one.id))).toEqual([
      "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol00000000000002000",
    ]);
  });

  it("are found by the requested device on a Xen instance", async () => {
    const { disks, volumes, one, spec } = await makeStory({ size: "m4.large" });
    const { ref } = await runPromise(disks.ensure(spec));
    expect(await runPromise(disks.attach(ref, one.id))).toEqual([volumes.get(ref).attachment?.device]);
  });

  it("get another device name at the next attachment, and never one that is taken", async () => {
    const { disks, volumes, one, spec } = await makeStory();
    const staying = await runPromise(disks.ensure({ ...spec, name: "staying" }));
    await runPromise(disks.attach(staying.ref, one.id));
    const { ref } = await runPromise(disks.ensure(spec));
    const names = new Set<string | undefined>();
    for (let round = 0; round < 52; round += 1) {
      await runPromise(disks.attach(ref, one.id));
      names.add(volumes.get(ref).attachment?.device);
      await runPromise(disks.detach(ref, one.id));
    }
    expect(names.size).toBe(51);
  });

  it.each(["vanishing-volume", "failed-volume"] as const)("are made under a new token after each %s", async (failure) => {
    const { disks, volumes, spec } = await makeStory();
    for (const _ of [1, 2]) {
      volumes.cause(failure);
      expect((await runPromise(flip(disks.ensure(spec)))).message).toContain("KMS key");
      expect(volumes.leftovers()).toEqual([]);
    }
    await runPromise(disks.ensure(spec));
    expect(volumes.leftovers()).toEqual(["disk data"]);
  });

  it("are made once although a repeat asks for another size while reads lag", async () => {
    const { disks, volumes, client, spec } = await makeStory();
    volumes.cause("lagging-read");
    const killed = client((request) => (actionOf(request) === "CreateVolume" ? { kind: "kill-after" } : undefined)).disks!;
    await expect(runPromise(killed.ensure(spec))).rejects.toThrow("killed");
    expect((await runPromise(disks.ensure({ ...spec, sizeGiB: 20 }))).sizeGiB).toBe(10);
    expect(volumes.leftovers()).toEqual(["disk data"]);
  });

  it("are detached by force only when asking has not worked", async () => {
    const { disks, volumes, client, one, spec } = await makeStory();
    const { ref } = await runPromise(disks.ensure(spec));
    const forces: (string | null)[] = [];
    const heard = client((request) => {
      if (actionOf(request) === "DetachVolume")
        forces.push(new URLSearchParams(Buffer.from(request.body ?? "").toString()).get("Force"));
      return undefined;
    }).disks!;
    await runPromise(disks.attach(ref, one.id));
    await runPromise(heard.detach(ref, one.id));
    await runPromise(disks.attach(ref, one.id));
    volumes.cause("busy-detach");
    await runPromise(heard.detach(ref, one.id));
    expect([forces, volumes.get(ref).attachment]).toEqual([["false", "false", "true"], null]);
  });

  it("grow after the last change has completed, and four times a day", async () => {
    const { disks, clock, fake, spec } = await makeStory();
    const { ref } = await runPromise(disks.ensure(spec));
    for (const sizeGiB of [20, 30, 40, 50]) {
      await runPromise(disks.grow(ref, sizeGiB));
      expect(await runPromise(flip(disks.grow(ref, 60)))).toMatchObject({
        _tag: "Throttled",
        code: "IncorrectModificationState",
      });
      clock.advance(3_600_000);
    }
    expect(await runPromise(flip(disks.grow(ref, 60)))).toMatchObject({
      _tag: "Throttled",
      code: "VolumeModificationRateExceeded",
    });
    expect(fake.calls.filter((call) => call === "ModifyVolume")).toHaveLength(9);
  });

  it("do not look lost to the credentials of another account", async () => {
    const { client } = makeAwsWorld();
    const disks = client(undefined, { account: "210987654321" }).disks!;
    expect(await runPromise(flip(disks.get("vol-00000000000002000")))).toMatchObject({ _tag: "Auth" });
  });

  it.each([
    ["t4g.small", 2048, 26],
    ["m7i.large", 8192, 31],
    ["m4.large", 8192, 38],
  ])("%s has %i MiB and takes %i disks", async (size, memoryMiB, disksMax) => {
    const facts = await runPromise(makeAwsWorld().provider.describeSize!(size));
    expect(facts).toEqual({ cpus: 2, memoryMiB, disksMax, diskKind: "gp3" });
  });

  it.each(["ec2:CreateVolume", "ec2:DescribeVolumes"])(
    "preflight warns of credentials without %s, and makes nothing",
    async (action) => {
      const { fake, provider } = makeAwsWorld();
      const check = async () => (await runPromise(provider.preflight)).find((one) => one.check.includes("disks"));
      expect(await check()).toMatchObject({ verdict: "ok" });
      fake.deniedActions.push(action);
      expect(await check()).toMatchObject({ verdict: "warning", detail: expect.stringContaining(action) as string });
      expect(fake.leftovers()).toEqual([]);
    },
  );
});
