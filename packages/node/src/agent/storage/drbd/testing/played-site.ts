/**
 * The machine `db` on a DRBD volume, with the real rules, followers and kernel, in one guest. Only QEMU is a model. The three nodes share
 * that kernel, so each has an address on the loopback, a volume group, and its own name before the volume's id.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { MigrationBench, nodeNames, type NodeName } from "@aether/core/internal/maintenance/migration/testing/migration-bench";
import { newTarget } from "@aether/core/internal/maintenance/operation/state";
import { replicationUpgrade } from "@aether/core/internal/sites/replication-upgrade/kind";
import { planUpgrade } from "@aether/core/internal/sites/replication-upgrade/plan";
import { viewersOf, volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { localVolume } from "@aether/core/internal/workloads/migration/testing/machine";
import { emptyView } from "../../../link/view.ts";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { LvmDriver } from "../../drivers/lvm.ts";
import type { FollowerPorts } from "../follower.ts";
import { Followers } from "../followers.ts";
import { KernelDevice } from "../kernel-device.ts";
import { watchEvents, type DrbdHost } from "../kernel.ts";

export const id = "db.0.data";
export const size = { sizeBytes: 4 * 2 ** 20, type: "device" } as const;
const patienceMs = 240_000;

export const sh = (script: string): Promise<string> => runTool("sh", ["-ec", script]);

export function portsOf(node: string): FollowerPorts {
  const tell = (what: string, fields?: object): void => console.log(node, what, JSON.stringify(fields));
  const after = (ms: number, work: () => void) => {
    const timer = setTimeout(work, ms);
    return () => clearTimeout(timer);
  };
  return { node, clock: { now: () => performance.now(), after }, log: { info: tell, warn: tell }, onChange: () => undefined };
}

class PlayedNode {
  readonly address: string;
  readonly device: KernelDevice;
  readonly followers: Followers;

  constructor(name: NodeName, host: DrbdHost) {
    this.address = `127.0.1.${name[1]}`;
    this.followers = new Followers(portsOf(name), () => this.device);
    const own = { host: { ...host, address: this.address }, dataDir: `/tmp/${name}.agent`, lvm: new LvmDriver(name) };
    this.device = new KernelDevice({ ...own, orderOf: () => this.followers.orderOf(id) }, `${name}-${id}`);
  }

  get isOpen(): boolean {
    return this.followers.of(id).isOpen;
  }

  path = async (): Promise<string> => (await this.device.open("device")).path;
  isPrimary = async (): Promise<boolean> => (await this.device.read())?.isPrimary === true;
  start = (): Promise<void> => this.followers.of(id).exclusively(() => this.device.promoteOnlyCopy(size));
  write = async (text: string) => sh(`echo ${text} | dd of=${await this.path()} bs=4096 conv=sync,fsync oflag=direct`);
  read = async () => sh(`dd if=${await this.path()} bs=4096 count=1 iflag=direct | head -n 1`);

  async setCable(isPlugged: boolean): Promise<void> {
    for (const end of ["-s", "-d"]) await sh(`iptables ${isPlugged ? "-D" : "-A"} INPUT ${end} ${this.address} -j DROP`);
  }
}

export class PlayedSite extends MigrationBench {
  readonly hosts: Readonly<Record<NodeName, PlayedNode>>;
  readonly #version: string;
  #sequence = 1_000_000;

  constructor(host: DrbdHost) {
    super({ singleton: true, volumes: [{ ...localVolume, sizeBytes: size.sizeBytes, driver: "drbd" }] });
    this.#version = host.version;
    this.hosts = { a1: new PlayedNode("a1", host), a2: new PlayedNode("a2", host), a3: new PlayedNode("a3", host) };
    watchEvents((event) => {
      for (const [name, { device, followers }] of Object.entries(this.hosts)) {
        if (event?.fields.get("name") !== `aether-${name}-${id}`) continue;
        if (event.fields.has("connection")) device.connectionChanges++;
        followers.wakeAll();
      }
    });
  }

  get row() {
    return this.world.get(volumes, id)!.row;
  }

  stateOf = (node: NodeName) => this.row.drbd?.copies.find((copy) => copy.node === node)?.state;

  /** Orders and reports pass, and the leader reviews the volume, until the condition holds. */
  async until(what: string, isSo: () => unknown): Promise<void> {
    console.log(`until ${what}`);
    for (const end = performance.now() + patienceMs; ; await sleep(300)) {
      for (const name of nodeNames) if (!this.off.has(name)) this.#exchange(name);
      if (await isSo()) return;
      this.try({ type: "ReviewDrbd", id }, memberOf("n1"));
      assert.ok(performance.now() < end, `it never came about that ${what}: ${JSON.stringify(this.row)}`);
    }
  }

  /** The steps of an upgrade after its snapshot. */
  async replicate(...to: readonly NodeName[]): Promise<void> {
    for (const name of nodeNames) {
      const drbd = { address: this.hosts[name].address, version: this.#version };
      this.#send(name, "ReportAgent", name, {
        version: "0.6.0",
        level: 6,
        running: 0,
        strays: [],
        refused: [],
        obeys: null,
        drbd,
      });
    }
    const plan = planUpgrade(this.world, { copies: (this.row.drbd?.copies.length ?? 1) + to.length, to, maxLatencyMs: 60_000 });
    if ("rejected" in plan) throw new Error(plan.message);
    const target = newTarget("0000abcd", this.row.node, 0);
    const context = { world: this.world, now: this.now, spec: plan.spec, target, isLate: false };
    for (const step of replicationUpgrade.steps.slice(1)) {
      const begun = step.begin?.(context);
      assert.ok(begun?.is === "beginning", JSON.stringify(begun));
      if (begun.events.length > 0) this.apply(begun.events);
      await this.until(`the step ${step.name} ends`, () => step.observe(context).is !== "waiting");
      assert.equal(step.observe(context).is, "done", JSON.stringify(step.observe(context)));
    }
  }

  /** Its resource stays in the kernel as it is, cut off. */
  async lose(name: NodeName): Promise<void> {
    this.off.add(name);
    this.hosts[name].followers.close();
    await this.hosts[name].setCable(false);
    this.contact(name, "lost");
    this.try({ type: "ConfirmFence", id: name, because: "burnt" });
    this.settle();
    this.try({ type: "ShutDownAgent", id: name, force: true, reason: "burnt" });
  }

  #exchange(name: NodeName): void {
    const [{ followers }, thing] = [this.hosts[name], volumesInView.key(id)];
    for (const state of Object.values(followers.states)) this.#send(name, "ReportVolume", id, state);
    const things = viewersOf(this.row).includes(name) ? { [thing]: volumeView.render(this.row, 6, this.world) } : {};
    followers.obey({ view: { ...emptyView, things }, settled: true });
  }

  #send(name: NodeName, type: string, thing: string, state: unknown): void {
    const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: ++this.#sequence };
    this.try({ type, id: thing, stamp, state }, { name, role: "agent" });
  }
}
