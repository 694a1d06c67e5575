/**
 * The machine `db` on a DRBD volume, with the real rules, followers and kernel, in one guest. Only QEMU is a model. The three nodes share
 * that kernel, so each has an address on the loopback, a volume group, and its own name before the volume's id. A story takes
 * a network of its own, since it leaves its resources behind.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { MigrationBench, nodeNames, type NodeName } from "@aether/core/internal/migration/vm/testing/migration-bench";
import { newTarget } from "@aether/core/internal/maintenance/operation/state";
import { replicationUpgrade } from "@aether/core/internal/sites/replication-upgrade/kind";
import { planUpgrade } from "@aether/core/internal/sites/replication-upgrade/plan";
import type { SyncLimits } from "@aether/core/internal/storage/drbd/order";
import { viewersOf, volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { localVolume } from "@aether/core/internal/migration/vm/testing/machine";
import { emptyView } from "../../../link/view.ts";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { LvmDriver } from "../../drivers/lvm.ts";
import { roleLine } from "../command-lines.ts";
import { deliver } from "../driver.ts";
import type { FollowerPorts } from "../follower.ts";
import { Followers } from "../followers.ts";
import { dataOf, KernelDevice } from "../kernel-device.ts";
import { drbdsetup, watchEvents, type DrbdHost } from "../kernel.ts";

export const id = "db.0.data";
export const size = { sizeBytes: 4 * 2 ** 20, type: "device" } as const;
const patienceMs = 240_000;

export const sh = (script: string): Promise<string> => runTool("sh", ["-ec", script], { timeout: 2 * patienceMs });

export function portsOf(node: string): FollowerPorts {
  const tell = (what: string, fields?: object): void =>
    console.log(Math.round(process.uptime()), node, what, JSON.stringify(fields));
  const after = (ms: number, work: () => void) => {
    const timer = setTimeout(work, ms);
    return () => clearTimeout(timer);
  };
  return { node, clock: { now: () => performance.now(), after }, log: { info: tell, warn: tell }, onChange: () => undefined };
}

class PlayedNode {
  address: string;
  readonly resource: string;
  readonly logicalVolume: string;
  readonly device: KernelDevice;
  readonly followers: Followers;

  constructor(name: NodeName, host: DrbdHost, network: number) {
    const ownId = `${name}-${network}-${id}`;
    this.address = `127.0.${network}.${name[1]}`;
    this.resource = `aether-${ownId}`;
    this.logicalVolume = `/dev/${name}/aether.${dataOf(ownId)}`;
    this.followers = new Followers(portsOf(name), () => this.device);
    const own = { host: { ...host, address: this.address }, dataDir: `/tmp/${name}.agent`, lvm: new LvmDriver(name) };
    this.device = new KernelDevice({ ...own, orderOf: () => this.followers.orderOf(id) }, ownId);
  }

  get isOpen(): boolean {
    return this.followers.of(id).isOpen;
  }

  path = async (): Promise<string> => (await this.device.open("device")).path;
  isPrimary = async (): Promise<boolean> => (await this.device.read())?.isPrimary === true;
  start = (): Promise<void> => this.followers.of(id).exclusively(() => this.device.promoteOnlyCopy(size));
  write = async (text: string) => sh(`echo ${text} | dd of=${await this.path()} bs=4096 conv=sync,fsync oflag=direct`);
  read = async () => sh(`dd if=${await this.path()} bs=4096 count=1 iflag=direct | head -n 1`);
  isFrozen = async (): Promise<boolean> => (await this.device.read())?.isFrozen === true;
  sum = (): Promise<string> => sh(`dd if=${this.logicalVolume} bs=1M iflag=direct status=none | md5sum`);

  async setRole(role: "primary" | "secondary", isForced = false): Promise<void> {
    const minor = Number((await this.path()).slice("/dev/drbd".length));
    await drbdsetup(roleLine({ major: this.device.major, name: this.resource, minor }, role, isForced));
  }

  /** To all nodes, or to one. */
  async setCable(isPlugged: boolean, to?: PlayedNode): Promise<void> {
    const other = to?.address ?? "0/0";
    for (const ends of [`${this.address} -d ${other}`, `${other} -d ${this.address}`])
      await sh(`iptables ${isPlugged ? "-D" : "-A"} INPUT -s ${ends} -j DROP`);
  }
}

export class PlayedSite extends MigrationBench {
  readonly hosts: Readonly<Record<NodeName, PlayedNode>>;
  hasLeader = true;
  readonly #version: string;
  #sequence = 1_000_000;

  constructor(host: DrbdHost, network: number) {
    super({ singleton: true, volumes: [{ ...localVolume, sizeBytes: size.sizeBytes, driver: "drbd" }] });
    this.#version = host.version;
    const node = (name: NodeName) => new PlayedNode(name, host, network);
    this.hosts = { a1: node("a1"), a2: node("a2"), a3: node("a3") };
    watchEvents((event) => {
      for (const { resource, device, followers } of Object.values(this.hosts))
        if (event?.fields.get("name") === resource) deliver(event, device, followers.of(id));
    });
  }

  get primary(): PlayedNode {
    return this.hosts[this.row.node as NodeName];
  }

  get row() {
    return this.world.get(volumes, id)!.row;
  }

  stateOf = (node: NodeName) => this.row.drbd?.copies.find((copy) => copy.node === node)?.state;

  reviewVolume = () => this.try({ type: "ReviewDrbd", id }, memberOf("n1"));

  /** Orders and reports pass, and the leader reviews the volume, until the condition holds. */
  async until(what: string, isSo: () => unknown): Promise<void> {
    console.log(Math.round(process.uptime()), `until ${what}`);
    for (const end = performance.now() + patienceMs; ; await sleep(300)) {
      for (const name of nodeNames) if (!this.off.has(name)) this.#exchange(name);
      if (await isSo()) return;
      if (this.hasLeader) this.reviewVolume();
      assert.ok(performance.now() < end, `it never came about that ${what}: ${JSON.stringify(this.row)}`);
    }
  }

  untilWhole = (): Promise<void> =>
    this.until("all copies are current", () => this.row.drbd?.copies.every(({ state }) => state === "current"));

  /** Its agent reports its address. */
  announce(name: NodeName): void {
    const drbd = { address: this.hosts[name].address, version: this.#version };
    this.#send(name, "ReportAgent", name, { version: "0.9.0", level: 9, running: 0, strays: [], refused: [], obeys: null, drbd });
  }

  /** The steps of an upgrade after its snapshot. */
  async replicate(to: readonly NodeName[], limits: Partial<SyncLimits> = { maxLatencyMs: 60_000 }): Promise<void> {
    for (const name of nodeNames) this.announce(name);
    const plan = planUpgrade(this.world, { copies: (this.row.drbd?.copies.length ?? 1) + to.length, to, ...limits });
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

  /** Its resource stays in the kernel as it is. */
  stopAgent(name: NodeName): void {
    this.off.add(name);
    this.hosts[name].followers.close();
  }

  fence(name: NodeName): void {
    this.contact(name, "lost");
    this.try({ type: "ConfirmFence", id: name, because: "burnt" });
    this.settle();
  }

  async lose(name: NodeName): Promise<void> {
    this.stopAgent(name);
    await this.hosts[name].setCable(false);
    this.fence(name);
    this.try({ type: "ShutDownAgent", id: name, force: true, reason: "burnt" });
  }

  #exchange(name: NodeName): void {
    const { followers } = this.hosts[name];
    const thing = volumesInView.key(id);
    for (const state of Object.values(followers.states)) this.#send(name, "ReportVolume", id, state);
    const things = viewersOf(this.row).includes(name) ? { [thing]: volumeView.render(this.row, 6, this.world) } : {};
    followers.obey({ view: { ...emptyView, things }, settled: true });
  }

  #send(name: NodeName, type: string, thing: string, state: unknown): void {
    const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: ++this.#sequence };
    this.try({ type, id: thing, stamp, state }, { name, role: "agent" });
  }
}
