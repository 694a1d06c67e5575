import { flip, runPromise } from "effect/Effect";
import { afterEach, describe, expect, it } from "vitest";
import type { MachineSpec } from "../contract/provider.ts";
import { azureMachine, azureSpec, makeAzureWorld, nameOf, noFaults, type AzureWorld } from "../testing/azure/world.ts";
import { diskConformance, RecordedDevices, startMachine } from "../testing/disk-conformance.ts";
import { deleteAll, ensureAll, infrastructureOf, startTarget, testOwner } from "../testing/infrastructure-conformance.ts";
import { noMachines } from "../testing/machines.ts";

diskConformance("Azure", (machines) => makeAzureWorld({ machines }));

describe("disks at Azure", () => {
  let world: AzureWorld;
  afterEach(() => world.close());

  async function open(extra: Partial<MachineSpec> = {}) {
    const devices = new RecordedDevices();
    world = makeAzureWorld({ machines: { ...noMachines, devices } });
    const instance = await startMachine(world.provider, azureSpec("n1", { machine: { ...azureMachine, ...extra } }));
    const disks = world.provider.disks!;
    const spec = { name: "data", beside: instance.id, sizeGiB: 20, labels: testOwner };
    const disk = await runPromise(disks.ensure(spec));
    return { devices, instance, disks, spec, disk, ref: disk.ref, vm: world.fake.compute.get(nameOf(instance)) };
  }

  it.each([
    [{ zone: "2" }, "2", "/dev/disk/azure/scsi1/lun0"],
    [{}, "westeurope", "/dev/disk/azure/scsi1/lun0"],
    [{ zone: "1", size: "Standard_D2s_v6" }, "1", "/dev/disk/azure/data/by-lun/0"],
  ])("attaches to a machine with %j, without a cache", async (extra, zone, path) => {
    const { disks, disk, instance, devices, vm } = await open(extra);
    expect(await runPromise(disks.attach(disk.ref, instance.id))).toContain(path);
    expect([disk.zone, instance.zone]).toEqual([zone, zone]);
    expect([...devices.plugged.values()]).toMatchObject([{ path }]);
    expect(vm.dataDisks).toMatchObject([{ caching: "None", deleteOption: "Detach" }]);
  });

  it("gives two processes that attach at once a LUN each", async () => {
    const { disks, spec, ref, instance } = await open();
    const other = await runPromise(disks.ensure({ ...spec, name: "other" }));
    const attaching = [disks.attach(ref, instance.id), world.another.disks!.attach(other.ref, instance.id)];
    const paths = await Promise.all(attaching.map((attach) => runPromise(attach)));
    expect(new Set(paths.flat()).size).toBe(4);
  });

  it("leaves no failed attachment in the machine's list", async () => {
    const { disks, ref, instance, vm } = await open();
    world.fake.disks.cause("failed-attachment");
    await runPromise(flip(disks.attach(ref, instance.id)));
    expect(vm.dataDisks).toEqual([]);
  });

  it("does not believe a machine that lists a disk whose attachment has failed", async () => {
    const { disks, ref, instance, devices, vm } = await open();
    world.fake.disks.cause("failed-attachment");
    const losing = world.client(({ url }) => (url.pathname.endsWith("DataDisks") ? { kind: "drop-after" } : undefined));
    await runPromise(flip(losing.disks!.attach(ref, instance.id)));
    expect(vm.dataDisks).toMatchObject([{ state: "failed" }]);
    await runPromise(disks.attach(ref, instance.id));
    expect(devices.plugged.size).toBe(1);
  });

  it("forces a detach only after an ordinary one has failed", async () => {
    const { disks, ref, instance, devices } = await open();
    await runPromise(disks.attach(ref, instance.id));
    world.fake.disks.cause("failed-detach");
    const forced: boolean[] = [];
    const heard = world.client(({ url, body }) => {
      if (url.pathname.endsWith("DataDisks")) forced.push(Buffer.from(body ?? "").includes("ForceDetach"));
      return undefined;
    });
    await runPromise(heard.disks!.detach(ref, instance.id));
    expect([forced, devices.plugged.size]).toEqual([[false, true], 0]);
  });

  it("replaces a disk whose creation has failed, and never one that a machine has had", async () => {
    const { disks, spec, ref, instance } = await open();
    world.fake.disks.cause("failed-creation");
    await runPromise(flip(disks.ensure({ ...spec, name: "other" })));
    await runPromise(disks.ensure({ ...spec, name: "other" }));
    expect(world.fake.disks.all.get("other")).toMatchObject({ provisioning: "Succeeded" });

    await runPromise(disks.attach(ref, instance.id));
    await runPromise(disks.detach(ref, instance.id));
    const used = Object.assign(world.fake.disks.all.get("data")!, { provisioning: "Failed" });
    await runPromise(disks.ensure(spec));
    expect(world.fake.disks.all.get("data")).toBe(used);
  });

  it("keeps the disk of an evicted machine, and tells the eviction from a stop", async () => {
    const { disks, ref, instance } = await open({ spot: true });
    const { compute } = world.provider;
    await runPromise(disks.attach(ref, instance.id));
    await runPromise(compute.power(instance.id, "stop-graceful"));
    expect(await runPromise(compute.get(instance.id))).toMatchObject({ state: "stopped" });
    await runPromise(compute.power(instance.id, "start"));
    world.fake.compute.evict(nameOf(instance));
    expect(world.diskNames()).toEqual(["data"]);
    expect(await runPromise(compute.get(instance.id))).toMatchObject({ state: "failed", power: "off" });
  });

  it("gives no disk to a spot machine whose eviction deletes its disks", async () => {
    const { disks, ref, instance, vm } = await open({ spot: true });
    Object.assign(vm.request["properties"] as object, { evictionPolicy: "Delete" });
    expect((await runPromise(flip(disks.attach(ref, instance.id)))).message).toContain("replace the node");
    world.fake.compute.evict(vm.name);
    expect(world.diskNames()).toEqual(["data"]);
  });

  it("does not take an attachment for done that would end with its machine", async () => {
    const { disks, ref, instance, vm } = await open();
    await runPromise(disks.attach(ref, instance.id));
    for (const attached of vm.dataDisks) attached.deleteOption = "Delete";
    await runPromise(disks.attach(ref, instance.id));
    await runPromise(world.provider.compute.delete(instance.id));
    expect(world.fake.leftovers()).toEqual(["disks data"]);
  });

  it("rounds a size up to the one that it bills", async () => {
    const { disks } = await open();
    expect([10, 16, 17, 1_024, 20_000, 40_000].map(disks.roundUp)).toEqual([16, 16, 32, 1_024, 32_767, 40_000]);
  });

  it("passes on that an attached disk cannot grow beyond 4 TiB", async () => {
    const { disks, ref, instance } = await open();
    await runPromise(disks.attach(ref, instance.id));
    expect(await runPromise(flip(disks.grow(ref, 5_000)))).toMatchObject({ _tag: "Invalid", message: /4 TiB/ });
  });

  it("keeps its own resource group for as long as that holds a disk", async () => {
    world = makeAzureWorld();
    const provider = world.client(noFaults, { resourceGroup: "aether-conform" });
    const { id } = await startTarget(provider, azureSpec("n1"), await ensureAll(provider));
    const { ref } = await runPromise(provider.disks!.ensure({ name: "data", beside: id, sizeGiB: 20, labels: testOwner }));
    await runPromise(provider.compute.delete(id));
    await deleteAll(provider);
    expect(world.fake.leftovers()).toEqual(["disks data", "resourcegroups aether-conform"]);
    expect(await runPromise(infrastructureOf(provider).list("network", testOwner))).toEqual([]);

    await runPromise(provider.disks!.delete(ref));
    await deleteAll(provider);
    expect(world.fake.leftovers()).toEqual([]);
  });
});
