/** What every vendor's `Disks` must keep. A vendor's test file calls {@link diskConformance} with a world, and adds what is special to it. */
import { seconds } from "effect/Duration";
import { flip, runPromise, type Effect } from "effect/Effect";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Disks, DiskSpec, VendorDisk } from "../contract/disks.ts";
import { clusterLabels } from "../contract/labels.ts";
import type { CloudError, CloudProvider, Instance, InstanceId, InstanceSpec } from "../contract/provider.ts";
import { networkFaults } from "./faults.ts";
import type { FaultPlan } from "./http-fake.ts";
import { noMachines, type BlockDevices, type Machines } from "./machines.ts";

/** What goes wrong with disks at real vendors. Each happens once, from the call of `DiskWorld.cause` on. */
export type DiskFailure =
  /** The next attachment is reported as done, and its device is plugged with an `afterMs` above 0. */
  | "late-device"
  /** The next attachment never ends and gives no device, until it is detached. */
  | "stuck-attachment"
  /** The next two attaches or detaches are refused, because another operation has the machine. */
  | "locked-machine"
  /** The next new disk is missing in reads for a while that is shorter than the provider's `consistencyMs`. */
  | "lagging-read"
  /** The next two changes of disks are refused as too frequent. */
  | "throttling";

/** One fresh, empty place for one test. Its fake has the `Machines` that the suite gives to `makeWorld`. */
export interface DiskWorld {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly provider: CloudProvider;
  /** A client as another process would be, whose requests meet these faults. */
  client(plan?: FaultPlan): CloudProvider;
  /** A machine in the first zone, the same each time it is asked for. */
  spec(name: string): Promise<InstanceSpec>;
  /** A zone that the machines of `spec` are not in. */
  specInOtherZone(name: string): Promise<InstanceSpec>;
  cause(failure: DiskFailure): void;
  /** The names of the disks that the fake has, without boot disks. */
  diskNames(): readonly string[];
  close(): Promise<void>;
}

/** Notes what guests would see. It throws where a fake does what no hardware could. */
export class RecordedDevices implements BlockDevices {
  readonly sizes = new Map<string, number>();
  /** By the vendor's id of the disk. */
  readonly plugged = new Map<string, { readonly machine: string; readonly path: string; readonly afterMs: number }>();

  readonly setSize = (disk: string, sizeGiB: number): void => void this.sizes.set(disk, sizeGiB);
  readonly unplug = (disk: string): void => void this.plugged.delete(disk);
  readonly destroy = (disk: string): void => void this.sizes.delete(disk);
  readonly plug = (disk: string, machine: string, path: string, afterMs = 0): void => {
    if (!this.sizes.has(disk) || this.plugged.has(disk)) throw new Error(`${disk} does not exist, or is plugged already`);
    this.plugged.set(disk, { machine, path, afterMs });
  };
}

const run = <A>(effect: Effect<A, CloudError>): Promise<A> => runPromise(effect);
const failure = <A>(effect: Effect<A, CloudError>): Promise<CloudError> => runPromise(flip(effect));

function disksOf({ disks }: CloudProvider): Disks {
  if (disks === undefined) throw new Error("the provider has no disks");
  return disks;
}

export async function startMachine({ compute }: CloudProvider, spec: InstanceSpec): Promise<Instance> {
  const { instance } = await run(compute.ensure(spec));
  return run(compute.awaitState(instance.id, ["running"], seconds(120)));
}

/** Every call of disks once, on a machine of its own, for tests that listen to the requests. It leaves nothing behind. */
export async function diskLifeCycle(provider: CloudProvider, spec: InstanceSpec): Promise<void> {
  const disks = disksOf(provider);
  const labels = clusterLabels(spec.key.cluster);
  const { id } = await startMachine(provider, spec);
  await run(provider.describeSize?.(spec.machine?.size ?? "") ?? expect.unreachable());
  const { ref } = await run(disks.ensure({ name: "data-1", beside: id, sizeGiB: 20, labels }));
  await run(disks.attach(ref, id));
  await run(disks.grow(ref, 40));
  await run(disks.relabel(ref, { "aether-cluster-id": "new" }));
  await run(disks.list(labels));
  await run(disks.detach(ref, id));
  await run(disks.delete(ref));
  await run(provider.compute.delete(id));
}

export function diskConformance(name: string, makeWorld: (machines: Machines) => DiskWorld | Promise<DiskWorld>): void {
  describe(`disks of ${name}`, () => {
    let world: DiskWorld;
    let devices: RecordedDevices;
    let disks: Disks;
    let one: Instance;
    const start = async (spec: Promise<InstanceSpec>): Promise<Instance> => startMachine(world.provider, await spec);
    beforeEach(async () => {
      devices = new RecordedDevices();
      world = await makeWorld({ ...noMachines, devices });
      disks = disksOf(world.provider);
      one = await start(world.spec("n1"));
    });
    afterEach(() => world.close());

    const mine = () => clusterLabels(world.cluster.name);
    const spec = (disk = "data-1"): DiskSpec => ({ name: disk, beside: one.id, sizeGiB: 20, labels: mine() });
    const make = (disk?: string): Promise<VendorDisk> => run(disks.ensure(spec(disk)));
    const makeAttached = async (): Promise<VendorDisk> => {
      const disk = await make();
      await run(disks.attach(disk.ref, one.id));
      return disk;
    };
    const machineOf = async ({ ref }: VendorDisk): Promise<InstanceId | null> => (await run(disks.get(ref))).machine;
    const pluggedPaths = () => [...devices.plugged.values()].map(({ path }) => path);

    it("makes a labelled disk in the machine's zone, of the kind that the machine's size takes", async () => {
      const size = (await world.spec("n1")).machine?.size ?? "";
      const facts = await run(world.provider.describeSize?.(size) ?? expect.unreachable());
      const disk = await make();
      expect(disk).toMatchObject({ name: "data-1", sizeGiB: 20, kind: facts.diskKind, labels: mine(), machine: null });
      expect(disk.zone).toBe(one.zone ?? disk.zone);
      expect(await run(disks.get(disk.ref))).toEqual(disk);
      expect([...devices.sizes.values()]).toEqual([20]);
    });

    it("describes a size of machine, and knows none that the vendor lacks", async () => {
      const describeSize = world.provider.describeSize ?? expect.unreachable();
      const { cpus, memoryMiB, disksMax } = await run(describeSize((await world.spec("n1")).machine?.size ?? ""));
      expect([cpus >= 1, memoryMiB >= 512, disksMax >= 1]).toEqual([true, true, true]);
      expect(await failure(describeSize("no-such-size"))).toMatchObject({ _tag: "NotFound" });
    });

    it("gives the same disk for the same name, also to several who ask at once", async () => {
      const asked = await Promise.all([make(), run(disksOf(world.client()).ensure(spec())), make()]);
      expect(new Set([...asked, await make()].map(({ ref }) => ref)).size).toBe(1);
      expect(world.diskNames()).toEqual(["data-1"]);
    });

    it("gives the disk that exists when it is asked for beside another machine", async () => {
      const disk = await make();
      await run(world.provider.compute.delete(one.id));
      const two = await start(world.spec("n2"));
      expect(await run(disks.ensure({ ...spec(), beside: two.id }))).toEqual(disk);
    });

    it("never takes another cluster's disk of the same name for its own", async () => {
      await make();
      const refused = await failure(disks.ensure({ ...spec(), labels: clusterLabels("another") }));
      expect(refused).toMatchObject({ _tag: "Conflict", kind: "exists" });
    });

    it("rounds a size up to one that the vendor makes", async () => {
      const sizeGiB = disks.roundUp(1);
      expect(await run(disks.ensure({ ...spec(), sizeGiB }))).toMatchObject({ sizeGiB });
    });

    it.each([
      ["no labels", { labels: {} }],
      ["a name in upper case", { name: "Data" }],
      ["a size above the vendor's limit", { sizeGiB: 1_000_000 }],
    ])("refuses %s before anything is made", async (_, change) => {
      expect(await failure(disks.ensure({ ...spec(), ...change }))).toMatchObject({ _tag: "Invalid" });
      expect(world.diskNames()).toEqual([]);
    });

    it("lists disks by all given labels, without boot disks, and nothing by an empty selector", async () => {
      await make("data-2");
      await run(disks.ensure({ ...spec(), labels: { ...mine(), "aether-disk": "d1" } }));
      const names = async (selector: Record<string, string>) => (await run(disks.list(selector))).map((disk) => disk.name);
      expect(await names(mine())).toEqual(["data-1", "data-2"]);
      expect(await names({ ...mine(), "aether-disk": "d1" })).toEqual(["data-1"]);
      expect(await names(clusterLabels("another"))).toEqual([]);
      expect(await failure(disks.list({}))).toMatchObject({ _tag: "Invalid" });
    });

    it("attaches a disk at a path that it names, and takes a repeat as done", async () => {
      const disk = await make();
      const paths = await run(disks.attach(disk.ref, one.id));
      expect(pluggedPaths()).toHaveLength(1);
      expect(paths).toContain(pluggedPaths()[0]);
      expect(await machineOf(disk)).toBe(one.id);
      expect(await run(disksOf(world.client()).attach(disk.ref, one.id))).toEqual(paths);
    });

    it("gives disks that are attached to one machine at once a device each", async () => {
      const made = [await make("data-1"), await make("data-2"), await make("data-3")];
      const paths = await Promise.all(made.map(({ ref }) => run(disks.attach(ref, one.id))));
      expect(new Set(pluggedPaths()).size).toBe(3);
      expect(paths.flat()).toEqual(expect.arrayContaining(pluggedPaths()));
    });

    it("attaches as many disks as it says of the size, and no more", async () => {
      const size = (await world.spec("n1")).machine?.size ?? "";
      const { disksMax } = await run(world.provider.describeSize?.(size) ?? expect.unreachable());
      for (let count = 1; count <= disksMax; count += 1) await run(disks.attach((await make(`data-${count}`)).ref, one.id));
      const extra = await make("extra");
      await failure(disks.attach(extra.ref, one.id));
      expect([devices.plugged.size, await machineOf(extra)]).toEqual([disksMax, null]);
    });

    it("never takes a disk from another machine", async () => {
      const disk = await makeAttached();
      const two = await start(world.spec("n2"));
      expect(await failure(disks.attach(disk.ref, two.id))).toMatchObject({ _tag: "Conflict", kind: "exists" });
      expect(await machineOf(disk)).toBe(one.id);
    });

    it("attaches no disk in another zone", async () => {
      const disk = await make();
      const far = await start(world.specInOtherZone("n2"));
      await failure(disks.attach(disk.ref, far.id));
      expect([pluggedPaths(), await machineOf(disk)]).toEqual([[], null]);
    });

    it("moves a disk, and lets no repeat of the detach take it from its new machine", async () => {
      const disk = await makeAttached();
      const two = await start(world.spec("n2"));
      await run(disks.detach(disk.ref, one.id));
      expect([pluggedPaths(), await machineOf(disk)]).toEqual([[], null]);
      await run(disks.detach(disk.ref, one.id));
      await run(disks.attach(disk.ref, two.id));
      await run(disks.detach(disk.ref, one.id));
      expect([pluggedPaths().length, await machineOf(disk)]).toEqual([1, two.id]);
    });

    it("leaves a disk on a machine that is switched off, and detaches it there", async () => {
      const disk = await makeAttached();
      await run(world.provider.compute.power(one.id, "stop-hard"));
      expect(await machineOf(disk)).toBe(one.id);
      await run(disks.detach(disk.ref, one.id));
      expect([pluggedPaths(), await machineOf(disk)]).toEqual([[], null]);
    });

    it("keeps a disk when its machine is deleted, for the next machine", async () => {
      const disk = await makeAttached();
      await run(world.provider.compute.delete(one.id));
      await run(disks.detach(disk.ref, one.id));
      const two = await start(world.spec("n2"));
      await run(disks.attach(disk.ref, two.id));
      expect([[...devices.sizes.values()], await machineOf(disk)]).toEqual([[20], two.id]);
    });

    it("grows an attached disk, and never shrinks one", async () => {
      const disk = await makeAttached();
      await run(disks.grow(disk.ref, 40));
      await run(disks.grow(disk.ref, 40));
      await run(disks.grow(disk.ref, 30));
      expect([(await run(disks.get(disk.ref))).sizeGiB, [...devices.sizes.values()]]).toEqual([40, [40]]);
    });

    it("replaces the given labels and leaves the others", async () => {
      const disk = await run(disks.ensure({ ...spec(), labels: { ...mine(), "aether-cluster-id": "old" } }));
      await run(disks.relabel(disk.ref, { "aether-cluster-id": "new" }));
      expect((await run(disks.get(disk.ref))).labels).toEqual({ ...mine(), "aether-cluster-id": "new" });
    });

    it("deletes only a detached disk, and for good", async () => {
      const disk = await makeAttached();
      expect(await failure(disks.delete(disk.ref))).toMatchObject({ _tag: "Conflict", kind: "busy" });
      await run(disks.detach(disk.ref, one.id));
      expect(await run(disks.delete(disk.ref))).toBe("deleted");
      expect(await failure(disks.get(disk.ref))).toMatchObject({ _tag: "NotFound" });
      expect([await run(disks.list(mine())), world.diskNames(), devices.sizes.size]).toEqual([[], [], 0]);
      expect(await run(disks.delete(disk.ref))).toBe("absent");
      await run(disks.detach(disk.ref, one.id));
    });

    it("names the path of a device that comes late", async () => {
      const disk = await make();
      world.cause("late-device");
      const paths = await run(disks.attach(disk.ref, one.id));
      const [device] = devices.plugged.values();
      expect(device?.afterMs).toBeGreaterThan(0);
      expect(paths).toContain(device?.path);
    });

    it("undoes an attachment that sticks, so that the next one works", async () => {
      const disk = await make();
      world.cause("stuck-attachment");
      expect(await failure(disks.attach(disk.ref, one.id))).toMatchObject({ _tag: "Deadline" });
      expect([pluggedPaths(), await machineOf(disk)]).toEqual([[], null]);
      await run(disks.attach(disk.ref, one.id));
      expect(pluggedPaths()).toHaveLength(1);
    });

    it.each(["locked-machine", "throttling"] as const)("attaches and detaches in spite of: %s", async (cause) => {
      const disk = await make();
      world.cause(cause);
      await run(disks.attach(disk.ref, one.id));
      expect(await machineOf(disk)).toBe(one.id);
      world.cause(cause);
      await run(disks.detach(disk.ref, one.id));
      expect(await machineOf(disk)).toBeNull();
    });

    it("makes one disk, and does not call it missing, while reads lag", async () => {
      world.cause("lagging-read");
      const disk = await make();
      expect(await run(disks.get(disk.ref))).toEqual(disk);
      expect([(await make()).ref, world.diskNames()]).toEqual([disk.ref, ["data-1"]]);
    });

    it.each(networkFaults)("leaves one disk and one device when each change of a disk's life meets %s", async (_, fault) => {
      /** The first request that is no read meets the fault. A step that fails is repeated once, as the leader would. */
      const step = async <A>(act: (faulty: Disks) => Effect<A, CloudError>): Promise<A> => {
        let isDue = true;
        const plan: FaultPlan = ({ method, body }) => {
          const isRead =
            method === "GET" || /(^|&)Action=(Describe|Get)|^grant_type=/.test(new TextDecoder().decode(body ?? undefined));
          if (isRead || !isDue) return undefined;
          isDue = false;
          return fault;
        };
        return run(act(disksOf(world.client(plan)))).catch(() => run(act(disks)));
      };
      const { ref } = await step((faulty) => faulty.ensure(spec()));
      await step((faulty) => faulty.attach(ref, one.id));
      await step((faulty) => faulty.grow(ref, 30));
      expect([world.diskNames(), pluggedPaths().length, [...devices.sizes.values()]]).toEqual([["data-1"], 1, [30]]);
      await step((faulty) => faulty.detach(ref, one.id));
      expect(pluggedPaths()).toEqual([]);
      await step((faulty) => faulty.delete(ref));
      expect(world.diskNames()).toEqual([]);
    });
  });
}
