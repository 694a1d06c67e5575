/**
 * One seeded run of cloud disks (docs/internals/testing/simulator.md). The scheduler, the disks' controllers and the rules of
 * fences are the product's. The log is one world in memory, whose leader loses its controllers and its open calls at each change.
 */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { FenceProven } from "@aether/core/internal/fencing/fence/events";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { listWaitingDisks } from "@aether/core/internal/scheduling/disks/waiting-disks";
import { diskAtLocation } from "@aether/core/internal/storage/cloud-disk/order";
import { findDiskCall } from "@aether/core/internal/storage/cloud-disk/review";
import type { CloudDisk } from "@aether/core/internal/storage/cloud-disk/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { templateOf } from "@aether/core/internal/workloads/placement/decide";
import { placements, type Placement } from "@aether/core/internal/workloads/placement/state";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { CloudSite, data } from "@aether/node/internal/storage/migration/testing/cloud-site";
import { hold } from "../../checks/violation.ts";
import { makeStream, type Stream } from "../../world/stream.ts";
import { Vendor, type Disk, type Machine } from "./vendor.ts";

const faultRounds = 400;
const calmRounds = 200;
const faultChance = 0.04;
const zones = ["zone-a", "zone-b"];

const blueprint = `
[[volumes]]
name = "uploads"
[[services]]
name = "db"
command = ["run"]
cpu = 0.1
instances = 2
volumes = [{ name = "data", path = "data" }]
[[services]]
name = "web"
command = ["run"]
cpu = 0.1
instances = 2
volumes = [{ name = "uploads", path = "uploads" }]
`;
const instanceCounts = { db: 2, web: 2, store: 1, reader: 1 };

/** Throws a `Violation` if a rule is broken. Resolves with how often each situation occurred. */
export async function simulateCloudDisks(seed: number): Promise<Readonly<Record<string, number>>> {
  const run = new DiskRun(makeStream(seed, "cloud disks"));
  await run.begin();
  for (let round = 0; round < faultRounds; round++) await run.step(true);
  await run.endFaults();
  for (let round = 0; round < calmRounds; round++) await run.step(false);
  run.checkEnd();
  return run.counts;
}

class DiskRun extends CloudSite {
  readonly counts: Record<string, number> = {};
  readonly #draw: Stream;
  readonly #vendor = new Vendor();
  /** By volume. */
  readonly #acknowledged = new Map<string, number>();
  /** The disks for which this leader has a call open. */
  readonly #calling = new Set<string>();
  #term = 1;
  #requests = 0;

  constructor(draw: Stream) {
    super();
    this.#draw = draw;
    this.reportOf = (placement) => (this.#disksOf(placement) === undefined ? { phase: "starting" } : {});
  }

  async begin(): Promise<void> {
    await this.enterCloud({ volumes: "cloud" }, {});
    this.#registerMachine("a1", "zone-a");
    for (const zone of [...zones, "zone-a"]) this.#addNode(zone);
    await this.deploy(blueprint);
    this.declare("store", {}, { volumes: [data] });
    this.declare(
      "reader",
      {},
      {
        volumes: [
          { ...data, from: "store", readOnly: true },
          { ...data, name: "out", path: "out" },
        ],
      },
    );
  }

  async step(hasFaults: boolean): Promise<void> {
    if (hasFaults && this.#draw.chance(faultChance)) await this.#injectFault();
    for (const node of this.#nodes()) this.#advanceFence(node);
    // As the autoscaler does. A waiting instance without a disk needs an attachment too.
    const [waiting] = listWaitingDisks(this.world);
    if (waiting !== undefined && this.#draw.chance(0.1)) this.#addNode(waiting.zone, "nodesForDemand");
    for (const placement of this.world.all(placements)) this.#write(placement);
    await this.work(1);
  }

  async endFaults(): Promise<void> {
    for (const node of this.#nodes()) {
      await this.#revive(node);
      this.try({ type: "UndrainAgent", id: node });
    }
    for (const zone of zones) this.#addNode(zone);
    this.try({ type: "StartWorkload", id: "store" });
  }

  checkEnd(): void {
    for (const [name, count] of Object.entries(instanceCounts)) {
      const running = this.where(name).filter((state) => state.endsWith(" running"));
      hold(
        running.length === count,
        "every service comes back",
        () => `${name}: ${this.where(name).join()}; ${this.why(name)?.join()}`,
      );
    }
    const known = new Set(this.disks.map(({ id }) => id));
    for (const id of this.#vendor.disks.keys()) hold(known.has(id), "no disk is an orphan", () => id);
    for (const { type } of this.entries.flat()) if (type.startsWith("CloudDisk")) this.#count(type);
  }

  protected override serve(stored: CloudDisk): void {
    this.#callVendor(stored);
    if (this.#draw.chance(0.5)) this.#obeyDiskOrder(stored);
  }

  /** A call takes effect also if its leader has gone, whose receipt is then lost. */
  #callVendor({ id, row }: CloudDisk): void {
    const call = findDiskCall(this.world, row);
    if (call === null || this.#calling.has(id)) return;
    const term = this.#term;
    this.#calling.add(id);
    // The executor waits out a lost detach, so only an attach can be overtaken.
    const tookMs = call.call === "attach" ? Math.ceil(this.#draw.around(1_500)) : 0;
    this.clock.after(tookMs, () => {
      const outcome = this.#vendor.serve(id, call);
      if (term !== this.#term) return this.#count("lateCalls");
      this.#calling.delete(id);
      if (outcome !== null && this.#draw.chance(0.8)) this.must("RecordCloudDisk", id, { outcome }, memberOf("n1"));
    });
  }

  #obeyDiskOrder({ id, row: { attachment, isFormatted } }: CloudDisk): void {
    if (attachment === null || !["attached", "releasing"].includes(attachment.phase)) return;
    const { node, round, phase } = attachment;
    const machine = this.#machineOf(node);
    const disk = this.#vendor.disks.get(id);
    if (disk === undefined || this.box(node).silent) return;
    const answer = (state: string): void => void this.receipt(node, "ReportCloudDisk", id, { round, state, fault: null });
    if (phase === "releasing") {
      const user = this.world
        .by(placements, "node", node)
        .find((placement) => this.#disksOf(placement)?.some(([, each]) => each === disk));
      hold(user === undefined, "a disk is released only when its users have ended", () => `${id} under ${user?.id}`);
      machine.mounted.delete(disk);
      return answer("released");
    }
    if (disk.attachedTo !== machine) return answer("missing");
    if (isFormatted) this.#vendor.mount(disk, machine);
    else this.#vendor.format(disk);
    answer(isFormatted ? "mounted" : "formatted");
  }

  /** An instance on a node that is only cut off goes on writing. */
  #write(placement: Placement): void {
    if (placement.row.ended !== null) return;
    for (const [volume, disk] of this.#disksOf(placement) ?? []) {
      const writes = this.#acknowledged.get(volume) ?? 0;
      hold((disk.writes.get(volume) ?? 0) === writes, "an instance has all acknowledged writes", () => `${volume} on ${disk.id}`);
      disk.writes.set(volume, writes + 1);
      this.#acknowledged.set(volume, writes + 1);
    }
  }

  /** The volumes that it writes to, with their disks. Undefined until its machine has mounted all its disks. */
  #disksOf({ row }: Placement): readonly (readonly [string, Disk])[] | undefined {
    const found: (readonly [string, Disk])[] = [];
    for (const entry of templateOf(this.world, row)?.volumes ?? []) {
      const disk = this.#vendor.disks.get(diskAtLocation(entry.location) ?? "");
      if (disk === undefined || !this.#machineOf(row.node).mounted.has(disk)) return undefined;
      if (!isReader(entry)) found.push([volumeIdOf(row.workload, row.slot, entry), disk]);
    }
    return found;
  }

  #advanceFence(node: string): void {
    this.reviewFence(node);
    const fence = this.world.get(fences, node)?.row;
    const machine = this.#machineOf(node);
    if (fence?.state !== "requested" || fence.hold !== null || machine.state === "deleted" || !this.#draw.chance(0.1)) return;
    this.#count(machine.state === "running" ? "fencedWhileRunning" : "fencedWhileOff");
    this.#vendor.end(machine, "off");
    this.apply([FenceProven.of(node, { by: "provider", evidence: "it is off" })]);
  }

  async #injectFault(): Promise<void> {
    const node = this.#draw.pick(this.#nodes());
    const machine = this.#machineOf(node);
    const faults: Readonly<Record<string, () => unknown>> = {
      cut: () => this.#silence(node),
      kill: async () => {
        this.#vendor.end(machine, "off");
        await this.#silence(node);
      },
      deletion: async () => {
        this.#vendor.end(machine, "deleted");
        await this.#silence(node);
        this.recordDeletion(node);
        this.#addNode(this.#draw.pick(zones));
      },
      revival: () => this.#revive(node),
      drain: () => this.try({ type: "DrainAgent", id: node }),
      undrain: () => this.try({ type: "UndrainAgent", id: node }),
      stopOrStart: () => this.try({ type: this.#draw.pick(["StopWorkload", "StartWorkload"]), id: "store" }),
      migrate: () =>
        this.try({ type: "MigrateVolume", id: (++this.#requests).toString(16).padStart(8, "0"), volume: "db.0.data" }),
      leaderChange: () => this.#changeLeader(),
    };
    const [name, fault] = this.#draw.pick(Object.entries(faults));
    this.#count(name);
    await fault();
    if (this.#draw.chance(0.5)) this.clock.after(Math.ceil(this.#draw.around(5_000)), () => this.#changeLeader());
  }

  #changeLeader(): void {
    this.#calling.clear();
    this.store.become("follower", ++this.#term);
    this.store.become("leader", ++this.#term);
    this.store.announce([]);
  }

  async #silence(node: string): Promise<void> {
    if (this.world.get(agents, node)?.row.contact === "reachable") await this.contact(node, "lost");
  }

  async #revive(node: string): Promise<void> {
    this.#machineOf(node).state = "running";
    if (this.box(node).silent) await this.contact(node, "reachable");
  }

  #addNode(zone: string, situation = "nodes"): void {
    const name = `c${this.#vendor.machines.size}`;
    this.add(name, zone);
    this.#registerMachine(name, zone);
    this.#count(situation);
  }

  #registerMachine(node: string, zone: string): void {
    const id = this.world.get(cloudInstances, node)?.row.id ?? "";
    this.#vendor.machines.set(id, { id, zone, state: "running", mounted: new Set() });
  }

  /** Those whose machines exist. */
  #nodes(): readonly string[] {
    return Array.from(this.world.all(cloudInstances), ({ id }) => id).filter((node) => this.#machineOf(node).state !== "deleted");
  }

  #machineOf(node: string): Machine {
    const machine = this.#vendor.machines.get(`i-${node}-1`);
    if (machine === undefined) throw new Error(`${node} has no machine`);
    return machine;
  }

  #count(situation: string): void {
    this.counts[situation] = (this.counts[situation] ?? 0) + 1;
  }
}
