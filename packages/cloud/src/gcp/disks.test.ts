import { flip, runPromise } from "effect/Effect";
import { afterEach, describe, expect, it } from "vitest";
import { clusterLabels } from "../contract/labels.ts";
import type { MachineSpec } from "../contract/provider.ts";
import type { HttpRequest } from "../http/transport.ts";
import { diskConformance, RecordedDevices, startMachine } from "../testing/disk-conformance.ts";
import { cluster, gcpSpec, machine, makeGcpWorld, placeOf, type GcpWorld } from "../testing/gcp/world.ts";
import { noMachines } from "../testing/machines.ts";
import { canMigrate, disksMaxOf, refusesDisk } from "./series.ts";

diskConformance("Google Cloud", (machines) => makeGcpWorld({ machines }));

describe("disks at Google Cloud", () => {
  let world: GcpWorld;
  afterEach(() => world.close());

  const start = (name: string, extra: Partial<MachineSpec> = {}) =>
    startMachine(world.provider, gcpSpec(name, { machine: { ...machine, ...extra } }));

  async function open(extra: Partial<MachineSpec> = {}) {
    const devices = new RecordedDevices();
    world = makeGcpWorld({ machines: { ...noMachines, devices } });
    const instance = await start("n1", extra);
    const spec = { name: "data", beside: instance.id, sizeGiB: 20, labels: clusterLabels(cluster.name) };
    return { devices, instance, spec, disks: world.provider.disks! };
  }

  it("attaches a disk to the same machine again, and a late detach of the first attachment leaves the second", async () => {
    const { disks, spec, instance, devices } = await open();
    const { ref } = await runPromise(disks.ensure(spec));
    const first = await runPromise(disks.attach(ref, instance.id));
    const delayed: HttpRequest[] = [];
    const losing = world.client((request) => {
      if (!request.url.pathname.endsWith("/detachDisk")) return undefined;
      delayed.push(request);
      return { kind: "drop-before" };
    });
    await runPromise(flip(losing.disks!.detach(ref, instance.id)));
    await runPromise(disks.detach(ref, instance.id));
    const second = await runPromise(disks.attach(ref, instance.id));

    expect(delayed.map((request) => world.fake.handle(request).status)).toEqual([400]);
    expect(second).not.toEqual(first);
    expect([...devices.plugged.values()]).toMatchObject([{ path: second[0] }]);
  });

  it("finds a disk again beside a machine of another zone, where its name would be free", async () => {
    const { disks, spec } = await open();
    const disk = await runPromise(disks.ensure(spec));
    const far = await start("n2", { zone: "europe-west1-c" });
    expect(await runPromise(disks.ensure({ ...spec, beside: far.id }))).toEqual(disk);
  });

  it("replaces a disk whose creation has failed", async () => {
    const { disks, spec } = await open();
    world.fake.disks.cause("failed-creation");
    await runPromise(disks.ensure(spec));
    expect([...world.fake.disks.all.values()]).toMatchObject([{ status: "READY" }]);
  });

  it("keeps the disk of a preempted machine, and gives it to another", async () => {
    const { disks, spec, instance } = await open({ spot: true });
    const { ref } = await runPromise(disks.ensure(spec));
    await runPromise(disks.attach(ref, instance.id));
    await world.crash(instance);
    await runPromise(disks.detach(ref, instance.id));
    const next = await start("n2");
    await runPromise(disks.attach(ref, next.id));
    expect(await runPromise(disks.get(ref))).toMatchObject({ machine: next.id });
  });

  it("does not take an attachment for done that would end with its machine", async () => {
    const { disks, spec, instance } = await open();
    const { ref } = await runPromise(disks.ensure(spec));
    await runPromise(disks.attach(ref, instance.id));
    for (const attached of world.fake.machines.get(...placeOf(instance)).disks) attached.autoDelete = true;
    await runPromise(disks.attach(ref, instance.id));
    await runPromise(world.provider.compute.delete(instance.id));
    expect(world.fake.leftovers()).toEqual(["disk data"]);
  });

  it("gives a newer series Hyperdisks, as many as it takes, which no older series can have", async () => {
    const { disks, spec, instance } = await open({ size: "c4a-standard-2" });
    const facts = await runPromise(world.provider.describeSize!("c4a-standard-2"));
    expect(facts).toEqual({ cpus: 2, memoryMiB: 8192, disksMax: 7, diskKind: "hyperdisk-balanced" });
    for (let count = 1; count <= facts.disksMax; count += 1) {
      const { ref } = await runPromise(disks.ensure({ ...spec, name: `data-${count}` }));
      await runPromise(disks.attach(ref, instance.id));
    }
    const { ref } = await runPromise(disks.ensure(spec));
    expect(await runPromise(flip(disks.attach(ref, instance.id)))).toMatchObject({ _tag: "Quota" });
    expect(await runPromise(flip(disks.attach(ref, (await start("n2")).id)))).toMatchObject({ _tag: "Invalid" });
  });

  it("tells that a Hyperdisk was changed too recently, and grows it four hours later", async () => {
    const { disks, spec } = await open({ size: "n4-standard-2" });
    const { ref } = await runPromise(disks.ensure(spec));
    await runPromise(disks.grow(ref, 30));
    expect(await runPromise(flip(disks.grow(ref, 45)))).toMatchObject({ _tag: "Throttled" });
    world.clock.advance(4 * 3_600_000);
    await runPromise(disks.grow(ref, 45));
  });

  it("describes a size that only a later zone sells", async () => {
    await open();
    expect(await runPromise(world.provider.describeSize!("n4-standard-4"))).toMatchObject({ cpus: 4, disksMax: 15 });
  });

  it.each([
    ["g2-standard-4", false],
    ["g2-standard-4", true],
    ["c3-highcpu-192-metal", false],
    ["custom-2-4096", false],
    ["e2-medium", true],
  ])("asks for a %s (spot: %s) in a way that Google accepts", async (size, spot) => {
    expect((await open({ size, spot })).instance.state).toBe("running");
  });
});

describe("the rules of Google's series", () => {
  it("stop for maintenance only what cannot move", () => {
    const fixed = ["a2-highgpu-1g", "a4x-highgpu-4g", "g4-standard-48", "h4d-standard-192", "ct6e-standard-1t", "z3-highmem-176"];
    expect(fixed.filter(canMigrate)).toEqual([]);
    expect(["g1-small", "e2-micro", "c4-standard-2", "t2a-standard-1", "z3-highmem-8-highlssd"].every(canMigrate)).toBe(true);
  });

  it.each([
    ["custom-2-4096", "pd-balanced", false],
    ["custom-2-4096", "hyperdisk-balanced", true],
    ["n2-custom-2-4096", "pd-balanced", false],
    ["n4-custom-2-4096", "pd-balanced", true],
    ["e2-medium", "hyperdisk-balanced", true],
    ["g2-standard-4", "pd-standard", true],
  ])("%s refuses %s: %s", (size, diskType, isRefused) => {
    expect(refusesDisk(size, diskType)).toBe(isRefused);
  });

  it.each([
    ["n2-standard-2", 2, 127],
    ["c4d-standard-2", 2, 3],
    ["c4-standard-24", 24, 31],
    ["n4-standard-16", 16, 31],
    ["c9-standard-2", 2, 3],
    ["c9-standard-64", 64, 15],
  ])("%s takes its own number of disks", (name, guestCpus, disksMax) => {
    expect(disksMaxOf({ name, guestCpus, memoryMb: 1, maximumPersistentDisks: 128 })).toBe(disksMax);
  });
});
