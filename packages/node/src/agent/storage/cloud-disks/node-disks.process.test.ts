/** Cloud disks on real loop devices. */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { locationOfDisk, type CloudDiskOrder } from "@aether/core/internal/storage/cloud-disk/order";
import { describe, expect, it, onTestFinished } from "vitest";
import { whyNoSmallDisk } from "../../../testing/small-disk.ts";
import { emptyView } from "../../link/view.ts";
import { probeNeed } from "../../workloads/bid/needs.ts";
import { Runtimes } from "../../workloads/runtime/list.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { isInstalled, runTool, toolEnvironment } from "../../workloads/runtime/tool.ts";
import { StoragePools } from "../pools/storage-pools.ts";
import { Replicator } from "../replication/replicator.ts";
import { findExceededLimit } from "../volumes/limits.ts";
import { deleteVolume } from "../volumes/volumes.ts";
import { gib } from "./device.ts";
import { isMounted, unmount } from "./file-system.ts";
import { NodeDisks } from "./node-disks.ts";

const volume = "db.0.data";
const soon = { timeout: 20_000, interval: 50 };
const log = { info: () => undefined, warn: () => undefined };
const clock = { now: () => performance.now(), after: (ms: number, f: () => void) => clearTimeout.bind(null, setTimeout(f, ms)) };
const run = (program: string, ...words: string[]): string =>
  execFileSync(program, words, { env: toolEnvironment(), encoding: "utf8" }).trim();

/** A node with a link at which the vendor's device may appear. */
class TestNode {
  readonly id = `disk-${randomBytes(6).toString("hex")}`;
  readonly location = locationOfDisk(this.id);
  readonly storage = { driver: "cloud", location: this.location } as const;
  readonly file = join(this.location, "aether-volumes", volume, "row");
  readonly dataDir = mkdtempSync(join(tmpdir(), "aether-cloud-disk-"));
  readonly runtimes = new Runtimes(this.dataDir);
  readonly uuid = randomUUID();
  readonly interruptions: string[] = [];
  readonly #link = join(this.dataDir, "lun0");
  readonly #devices: string[] = [];
  isTaskRunning = false;
  jobs: string[] = [];
  disks = this.#startAgent();
  #round = 0;

  constructor() {
    onTestFinished(async () => {
      await this.disks.close();
      await unmount(this.location);
      for (const device of this.#devices) run("losetup", "--detach", device);
      rmSync(this.dataDir, { recursive: true });
    });
  }

  get report() {
    return this.disks.states[`cloud-disk/${this.id}`];
  }

  makeDevice(sizeGiB = 1) {
    const image = join(this.dataDir, randomUUID());
    writeFileSync(image, "");
    truncateSync(image, sizeGiB * gib);
    const path = run("losetup", "--find", "--show", image);
    this.#devices.push(path);
    const resize = (newGiB: number): void => {
      truncateSync(image, newGiB * gib);
      run("losetup", "--set-capacity", path);
    };
    return { path, resize, signatures: () => run("wipefs", "--no-act", "--noheadings", "--output", "TYPE,UUID", path) };
  }

  plug({ path }: { readonly path: string }): void {
    rmSync(this.#link, { force: true });
    symlinkSync(path, this.#link);
  }

  order(step: CloudDiskOrder["step"], { leaseUntil = Infinity, things = {} } = {}): void {
    const order = { step, round: { generation: 1, index: ++this.#round }, uuid: this.uuid, devices: [this.#link], sizeGiB: 1 };
    this.show({ ...things, [`cloud-disk/${this.id}`]: order }, leaseUntil);
  }

  show(things: Record<string, unknown>, leaseUntil = Infinity): void {
    this.disks.obey({ view: { ...emptyView, things }, carries: true, settled: true, leaseUntil });
  }

  async expectReport(expected: object): Promise<void> {
    await expect.poll(() => this.report, soon).toMatchObject(expected);
  }

  async mountNewDisk() {
    const device = this.makeDevice();
    this.plug(device);
    this.order("format");
    await this.expectReport({ state: "formatted" });
    this.order("mount");
    await this.expectReport({ state: "mounted", fault: null });
    return device;
  }

  async writeRow(): Promise<void> {
    await (await this.runtimes.driver(this.storage)).attach(volume, 0, "folder");
    writeFileSync(this.file, "kept", { flush: true });
  }

  async restartAgent(): Promise<void> {
    await this.disks.close();
    this.disks = this.#startAgent();
  }

  #startAgent(): NodeDisks {
    const task = { id: "a", workload: "db", slot: "0", template: { volumes: [this.storage] } } as unknown as Task;
    return new NodeDisks({
      clock,
      log,
      dataDir: this.dataDir,
      tasks: () => [task],
      launcher: { runs: () => this.isTaskRunning },
      jobs: () => ({ listRunningAt: () => this.jobs }),
      supervisor: () => ({
        evict: (_task, { message: why }) => {
          this.interruptions.push(why);
          this.isTaskRunning = false;
        },
      }),
      onChange: () => undefined,
    });
  }
}

async function startHolder(command: readonly string[], cwd = "/") {
  const [program = "", ...words] = command;
  const child = spawn(program, words, { cwd });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "data");
  return child;
}

describe.skipIf(!isInstalled("mkfs.xfs") || whyNoSmallDisk("ext4") !== null)("a cloud disk", { timeout: 90_000 }, () => {
  it("is formatted when its late device comes, and mounted only on the next order", async () => {
    const node = new TestNode();
    node.order("format");
    await node.expectReport({ state: "missing", fault: expect.stringContaining("there is no device") });
    const device = node.makeDevice();
    node.plug(device);
    await node.expectReport({ state: "formatted" });
    expect(device.signatures()).toContain(node.uuid);
    await expect(node.writeRow()).rejects.toThrow("is not mounted");
    expect(existsSync(node.location)).toBe(false);
    expect(node.disks.findAwaitedDisk([node.storage])).toContain(node.id);

    node.order("mount");
    await node.expectReport({ state: "mounted", usage: { isEmpty: true } });
    expect(node.disks.findAwaitedDisk([node.storage])).toBeUndefined();
    await node.writeRow();
    run("cp", "--reflink=always", node.file, `${node.file}.copy`);
  });

  it("is not formatted on a stored order, on the order to mount, or over anything else", async () => {
    const node = new TestNode();
    const blank = node.makeDevice();
    node.plug(blank);
    node.order("format", { leaseUntil: 0 });
    await node.expectReport({ state: "waiting" });
    node.order("mount");
    await node.expectReport({ state: "missing", fault: expect.stringContaining("has no file system with the disk's UUID") });
    expect(blank.signatures()).toBe("");

    const larger = node.makeDevice(2);
    node.plug(larger);
    node.order("format");
    await node.expectReport({ state: "missing", fault: expect.stringContaining("has 2 GiB") });
    expect(larger.signatures()).toBe("");

    const other = node.makeDevice();
    run("mkfs.xfs", "-q", other.path);
    const before = other.signatures();
    node.plug(other);
    await node.expectReport({ state: "missing", fault: expect.stringContaining("it holds xfs") });
    node.order("mount");
    await node.expectReport({ state: "missing" });
    expect(other.signatures()).toBe(before);
    expect(existsSync(node.location)).toBe(false);
  });

  it("is formatted again if its format was cut short, and never once that is complete", async () => {
    const node = new TestNode();
    const device = node.makeDevice();
    run("mkfs.xfs", "-q", "-m", `uuid=${node.uuid}`, device.path);
    run("xfs_db", "-x", "-c", "sb 0", "-c", "write -d inprogress 1", device.path);
    node.plug(device);
    for (const state of ["formatted", "mounted"]) {
      node.order(state === "formatted" ? "format" : "mount");
      await node.expectReport({ state });
    }
    await node.writeRow();
    node.order("release");
    await node.expectReport({ state: "released" });
    node.order("format");
    await node.expectReport({ state: "formatted" });
    node.order("mount");
    await node.expectReport({ state: "mounted" });
    expect(readFileSync(node.file, "utf8")).toBe("kept");
  });

  it("comes back after a boot from the stored view, and grows in use", async () => {
    const node = new TestNode();
    const device = await node.mountNewDisk();
    await node.writeRow();
    await node.restartAgent();
    run("umount", node.location);
    await expect(node.writeRow()).rejects.toThrow("is not mounted");
    node.order("mount", { leaseUntil: 0 });
    await node.expectReport({ state: "mounted", usage: { isEmpty: false } });
    expect(readFileSync(node.file, "utf8")).toBe("kept");

    await startHolder(["sh", "-c", "echo; exec sleep 80"], node.location).then(async (holder) => {
      device.resize(3);
      await expect.poll(() => node.report?.usage?.totalBytes, soon).toBeGreaterThan(2.8 * gib);
      holder.kill();
      await once(holder, "exit");
    });
  });

  it("reports its use in steps, and is empty only without data", async () => {
    const node = new TestNode();
    await node.mountNewDisk();
    const usedBytes = node.report?.usage?.usedBytes ?? 0;
    await node.writeRow();
    await runTool("fallocate", ["--length", "10MiB", node.file]);
    await node.expectReport({ usage: { usedBytes, isEmpty: false } });
    await runTool("fallocate", ["--length", "200MiB", node.file]);
    await expect.poll(() => node.report?.usage?.usedBytes, soon).toBeGreaterThan(usedBytes + 0.15 * gib);

    const place = join(node.location, "aether-volumes", volume);
    const isEmpty = async (things = {}) => {
      node.order("mount", { things });
      await node.expectReport({ state: "mounted" });
      return node.report?.usage?.isEmpty;
    };
    for (const notes of ["epoch", "owner-20270101T000000Z", "migration-cloud"]) mkdirSync(`${place}@${notes}`);
    await (await node.runtimes.driver(node.storage)).setAside(volume, "20270101T000000Z");
    expect(await isEmpty()).toBe(false);
    rmSync(`${place}@aside-20270101T000000Z`, { recursive: true });
    expect(await isEmpty({ [`volume/${volume}`]: node.storage })).toBe(false);
    expect(await isEmpty()).toBe(true);
  });

  it("is released only when no task, job, process or other namespace has it, and says which has", async () => {
    const node = new TestNode();
    await node.mountNewDisk();
    const inFolder = await startHolder(["sh", "-c", "echo; exec sleep 80"], node.location);
    const bind = 'mount --bind "$0" /mnt; echo; exec sleep 80';
    const container = await startHolder(["unshare", "--mount", "sh", "-c", bind, node.location]);
    node.isTaskRunning = true;
    node.jobs = ["j1"];
    node.order("release");
    await node.expectReport({ state: "waiting", fault: "it is still used by db.0, the job j1" });
    node.isTaskRunning = false;
    node.jobs = [];
    await node.expectReport({ state: "waiting", fault: expect.stringContaining(`(pid ${inFolder.pid})`) });
    expect(isMounted(node.location)).toBe(true);
    inFolder.kill();
    await node.expectReport({ state: "waiting", fault: expect.stringContaining(`(pid ${container.pid})`) });
    container.kill();
    await node.expectReport({ state: "released" });
    expect(existsSync(node.location)).toBe(false);
  });

  it("stops its tasks and is mounted again when its file system has shut down", async () => {
    const node = new TestNode();
    await node.mountNewDisk();
    await node.writeRow();
    node.isTaskRunning = true;
    run("xfs_io", "-x", "-c", "shutdown", node.location);
    await expect.poll(() => node.interruptions, soon).toEqual([expect.stringContaining("has shut down")]);
    await expect.poll(() => existsSync(node.file), soon).toBe(true);
    await node.expectReport({ state: "mounted" });
  });

  it("is missing when its device vanishes", async () => {
    const node = new TestNode();
    const device = await node.mountNewDisk();
    device.resize(0);
    await node.expectReport({ state: "missing" });
    expect(existsSync(node.location)).toBe(false);
  });

  it("is unmounted when it has left the view", async () => {
    const node = new TestNode();
    await node.mountNewDisk();
    node.show({});
    await expect.poll(() => isMounted(node.location), soon).toBe(false);
    expect(node.report).toBeUndefined();
  });

  it("meets a bid's needs while it is on its way", async () => {
    const node = new TestNode();
    const lackOf = (need: string) => probeNeed(need, node.runtimes, () => "", []);
    const hasData = `volume:cloud ${node.location}:${volume}`;
    for (const need of ["driver:cloud", `driver:cloud ${node.location}`, hasData]) expect(await lackOf(need)).toBeNull();
    await node.mountNewDisk();
    expect(await lackOf(hasData)).toContain("is missing");
  });

  it("has its volumes measured, for their limits", async () => {
    const node = new TestNode();
    await node.mountNewDisk();
    await node.writeRow();
    await runTool("fallocate", ["--length", "10MiB", node.file]);
    const order = { ...node.storage, wanted: "kept", index: 5, sizeBytes: 2 ** 20, isLimited: true, used: true } as const;
    const volumes = () => new Map([[volume, order]]);
    const pools = new StoragePools({ clock, log, node: "n1", driver: node.runtimes.driver, volumes, onChange: () => undefined });
    await pools.measureFolders();
    const figures = { orderOf: () => order, measuredBytes: (id: string) => pools.volumeBytes(id, order) };
    const writer = { workload: "db", slot: "0", template: { volumes: [{ name: "data" }] } } as unknown as Task;
    expect(findExceededLimit(figures, writer)).toContain("more than its size");
  });

  it("keeps a volume that its former node still sees", async () => {
    const node = new TestNode();
    await node.mountNewDisk();
    await node.writeRow();
    const holders = { primary: "n2", replica: null, superseded: true, promoting: false, promoted: { generation: 1, index: 5 } };
    const order = { ...node.storage, wanted: "kept", index: 5, sizeBytes: 0, holders } as const;
    const view = () => ({ ...emptyView, things: { [`volume/${volume}`]: order } });
    const sources = { node: "n1", dataDir: node.dataDir, runtimes: node.runtimes, view };
    const { driver, launcher } = node.runtimes;
    const replicator = new Replicator({ ...sources, driver, launcher, log, tasks: () => [], onChange: () => undefined });
    replicator.obey(new Map([[volume, order]]));
    await expect.poll(() => replicator.states[`volume/${volume}`], soon).toEqual({ index: 5, leftovers: [] });
    await replicator.close();
    await deleteVolume(sources, volume, order);
    expect(readFileSync(node.file, "utf8")).toBe("kept");
  });
});
