/** Volumes as children of the dataset that AETHER_ZFS names: file systems with a quota, or sparse zvols for machines. */
import { randomUUID } from "node:crypto";
import { realpath } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "@aether/system/internal/wait";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { exitsWithZero, failureMessage, ifNotInstalled, runTool, tolerateIf, ToolError } from "../../workloads/runtime/tool.ts";
import {
  noAside,
  checkedName,
  hasSnapshot,
  isSnapshotName,
  noData,
  noSnapshot,
  refuseOverfill,
  reserveOf,
  slow,
  type Hold,
  type OpenSnapshot,
  type Pool,
  type Snapshot,
} from "./content.ts";
import { copyTree } from "./folder-content.ts";
import { checkType, copyDevice, wholeMiB } from "./shape.ts";
import { syncPaths } from "../../workloads/runtime/host-files.ts";
import { emptyFolder } from "../../workloads/runtime/remove-tree.ts";
import { refuseMountsInside } from "@aether/system/internal/mounts";

export const zfs = (...words: readonly string[]) => runTool("zfs", words);
export const property = (name: string, dataset: string) => zfs("get", "-H", "-p", "-o", "value", name, dataset);

/** The node must not see a guest's partitions: its LVM would activate the guest's volume groups, and hold the zvol for good. */
export const hidePartitions = ["-o", "volmode=dev"] as const;

/** Begins the name of a deleted volume that stays because it has linked clones. No volume's id begins so. */
const retiredPrefix = "_base:";

export class ZfsDriver implements DiskDriver {
  readonly #parent: string;
  readonly #devices: string;

  constructor(parent = process.env["AETHER_ZFS"] ?? "", devices = "/dev/zvol") {
    this.#parent = parent;
    this.#devices = devices;
  }

  /**
   * The volume's dataset, or with a role one that belongs to it: `draft` and `restored` in a restore, `read-NAME` for an open snapshot, and
   * `replica`, `incoming` and `aside-TIME` for replication. No id has a colon, so `ID:ROLE` is never another volume's name.
   */
  datasetOf = (id: string, role?: string): string => `${this.#parent}/${id}${role === undefined ? "" : `:${role}`}`;

  probe(): Promise<string | null> {
    return failureMessage(this.datasets().then(() => mountPoint(this.#parent)));
  }

  async has(id: string): Promise<boolean> {
    const all = this.#parent === "" ? [] : await this.datasets();
    return all.includes(this.datasetOf(id)) || all.includes(this.datasetOf(id, "restored"));
  }

  async attach(id: string, sizeBytes: number, prefer: Disk["type"]): Promise<Disk> {
    await this.#finishRestore(id);
    const dataset = this.datasetOf(id);
    if (!(await this.#exists(dataset))) await this.#create(dataset, sizeBytes, prefer);
    checkType(await readDiskType(dataset), prefer);
    await grow(dataset, wholeMiB(sizeBytes));
    return this.#open(dataset);
  }

  attachReader = (id: string): Promise<Disk> => this.#open(this.datasetOf(id));

  /**
   * Destroys the volume with its snapshots and roles. Data that a former primary has set aside stays, because it may hold writes that no
   * copy has. A snapshot that has clones stays until they are gone.
   */
  async delete(id: string): Promise<void> {
    await this.refuseMounts(id);
    const ours = (await this.datasets()).filter((name) => name.startsWith(this.datasetOf(id, "")) && !name.includes(":aside-"));
    for (const dataset of [...ours, this.datasetOf(id)]) await this.destroy(dataset);
  }

  async refuseMounts(id: string): Promise<void> {
    const dataset = this.datasetOf(id);
    if (!(await this.#exists(dataset)) || (await readDiskType(dataset)) === "device") return;
    if ((await property("mounted", dataset)) === "yes") await refuseMountsInside(await mountPoint(dataset));
  }

  async setAside(id: string, time: string): Promise<void> {
    await this.#finishRestore(id);
    if (await this.#exists(this.datasetOf(id))) await this.renameTo(id, `aside-${time}`);
  }

  /** Gives the volume's dataset a role. */
  async renameTo(id: string, role: string): Promise<void> {
    const renamed = this.datasetOf(id, role);
    await this.refuseMounts(id);
    await whenIdle("rename", this.datasetOf(id), renamed);
    // The kernel renames a zvol's device in the background. Until then the old name would still lead to it, and pass every check.
    if ((await readDiskType(renamed)) === "device") await awaitLink(this.#devices, renamed);
  }

  poolRoom = (): Promise<Pool> => this.measurePool();

  /** `available` allows for the parent's quota, and for what other datasets of the pool use or have reserved. */
  async measurePool(): Promise<Pool> {
    if (this.#parent === "") throw new Error("AETHER_ZFS names no dataset");
    const table = await zfs(
      "list",
      "-Hp",
      "-o",
      "name,available,used,usedbydataset",
      "-t",
      "filesystem,volume",
      "-r",
      this.#parent,
    );
    const [[, free, used] = [], ...children] = table.split("\n").map((line) => line.split("\t"));
    const freeBytes = Number(free);
    const totalBytes = Number(free) + Number(used);
    const idOf = (dataset = ""): string => dataset.slice(this.#parent.length + 1).replace(/:replica$/, "");
    const usedBy = new Map(children.map(([dataset, , , own]) => [idOf(dataset), Number(own)]));
    const reserveBytes = reserveOf(totalBytes, 0.1);
    return { name: `the ZFS dataset ${this.#parent}`, freeBytes, totalBytes, reserveBytes, usedBy, lostSnapshots: [] };
  }

  async takeSnapshot(id: string, name: string): Promise<void> {
    await this.#finishRestore(id);
    if (!(await this.#exists(this.datasetOf(id)))) throw noData();
    if (!(await hasSnapshot(this, id, name))) await zfs("snapshot", `${this.datasetOf(id)}@${name}`);
  }

  async listSnapshots(id: string): Promise<readonly Snapshot[]> {
    return (await this.snapshotsOf(this.datasetOf(id))).flatMap(({ name, at }) => (isSnapshotName(name) ? { name, at } : []));
  }

  /** A clone serves file systems and zvols alike, whatever `snapdir` and `snapdev` say. */
  async openSnapshot(id: string, name: string): Promise<OpenSnapshot> {
    if (!(await hasSnapshot(this, id, name))) throw noSnapshot(name);
    const clone = this.datasetOf(id, `read-${name}`);
    const options = [
      "-o",
      "readonly=on",
      ...((await readDiskType(this.datasetOf(id))) === "device" ? await this.#hidePartitions() : []),
    ];
    if (!(await this.#exists(clone))) await zfs("clone", ...options, `${this.datasetOf(id)}@${name}`, clone);
    return { ...(await this.#open(clone)), close: () => this.destroy(clone) };
  }

  async openAside(id: string, time: string): Promise<OpenSnapshot> {
    const dataset = this.datasetOf(id, `aside-${time}`);
    if (!(await this.#exists(dataset))) throw noAside(time);
    return { ...(await this.#open(dataset)), close: () => Promise.resolve() };
  }

  async deleteSnapshot(id: string, name: string): Promise<void> {
    await this.destroy(this.datasetOf(id, `read-${checkedName(name)}`));
    if (!(await hasSnapshot(this, id, name))) return;
    const snapshot = `${this.datasetOf(id)}@${name}`;
    if (!(await hasClones(snapshot))) return whenIdle("destroy", snapshot);
    // ZFS destroys it with its last clone. Its name has an underscore until then, so it is not listed.
    await zfs("destroy", "-d", snapshot);
    await whenIdle("rename", snapshot, `${this.datasetOf(id)}@base_${randomUUID()}`);
  }

  async linkClone(id: string, name: string, clone: string, meet: () => Promise<void>): Promise<void> {
    const options = (await readDiskType(this.datasetOf(id))) === "device" ? await this.#hidePartitions() : [];
    await meet();
    if (!(await this.#exists(this.datasetOf(clone))))
      await zfs("clone", ...options, `${this.datasetOf(id)}@${checkedName(name)}`, this.datasetOf(clone));
  }

  /**
   * Only the newest snapshot is rolled back to in place. `zfs rollback` would destroy later snapshots, so an earlier one is copied.
   * `-r` destroys replication's later bookmark.
   */
  async rollBack(id: string, name: string, hold: Hold = (work) => work()): Promise<void> {
    const dataset = this.datasetOf(id);
    await this.#finishRestore(id);
    if (await this.#isNewest(dataset, name)) return whenIdle("rollback", "-r", `${dataset}@${name}`);
    const old = await this.openSnapshot(id, name);
    try {
      await this.replace(id, await readSize(dataset), old.type, (stage) => hold((over) => copy(old, stage, over)));
    } finally {
      await old.close();
    }
  }

  /** The draft, and the volume's own copy of that. */
  async measureRollBack(id: string, name: string, withNewSnapshot = false): Promise<number> {
    const dataset = this.datasetOf(id);
    const snapshot = `${this.datasetOf(id)}@${name}`;
    if (withNewSnapshot) return 2 * Number(await property("referenced", snapshot));
    if (await this.#isNewest(dataset, name)) return 0;
    return Number(await property("referenced", snapshot)) + (await measureOverwrite(dataset, snapshot));
  }

  /**
   * Invariant: the volume is untouched until the draft is complete and renamed to `restored`. That rename is the commit point: after it
   * `#finishRestore` completes the swap, also after a crash.
   */
  async replace(id: string, sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    const dataset = this.datasetOf(id);
    const temporary = this.datasetOf(id, "draft");
    await this.#finishRestore(id);
    if ((await this.#exists(dataset)) && (await readDiskType(dataset)) !== type) throw new Error(`the volume is no ${type}`);
    await this.destroy(temporary);
    try {
      await this.#create(temporary, sizeBytes, type);
      await fill(await this.#open(temporary));
      await this.refuseMounts(id);
      // After the commit a full pool would leave the volume half overwritten.
      await refuseOverfill(this, await this.measureSwap(id), "the new data beside the volume's snapshots");
      await rename(temporary, this.datasetOf(id, "restored"));
    } finally {
      await this.destroy(temporary);
    }
    await this.#finishRestore(id);
  }

  /** It flushes the draft, because ZFS counts blocks only some seconds after they are written. */
  async measureSwap(id: string, withNewSnapshot = false): Promise<number> {
    const dataset = this.datasetOf(id);
    const draft = this.datasetOf(id, "draft");
    await flushToPool(await this.#open(draft), draft);
    if (withNewSnapshot) return Number(await property("referenced", draft));
    return (await this.snapshotsOf(dataset)).length === 0 ? 0 : measureOverwrite(dataset, draft);
  }

  /** The draft gets the data once, and the volume once more from the draft. */
  async measureStagedCopy(id: string): Promise<number> {
    return 2 * Number(await property("referenced", this.datasetOf(id)));
  }

  async destroy(dataset: string): Promise<void> {
    if (!(await this.#exists(dataset))) return;
    if (await hasClones(dataset)) await rename(dataset, `${this.#parent}/${retiredPrefix}${randomUUID()}`);
    else await whenIdle("destroy", "-r", dataset);
    await this.#shrinkRetired();
  }

  /** A retired dataset keeps only the snapshots that have clones, and goes with the last of those. It may itself be another's last clone. */
  async #shrinkRetired(): Promise<void> {
    for (const dataset of (await this.datasets()).filter((name) => name.startsWith(`${this.#parent}/${retiredPrefix}`))) {
      for (const { name } of await this.snapshotsOf(dataset)) await zfs("destroy", "-d", `${dataset}@${name}`);
      const newest = (await this.snapshotsOf(dataset)).at(-1);
      if (newest === undefined) return this.destroy(dataset);
      await whenIdle("rollback", "-r", `${dataset}@${newest.name}`);
    }
  }

  /** Fails while the pool is not imported, so that its volumes do not count as deleted. */
  async datasets(): Promise<readonly string[]> {
    if (this.#parent === "") throw new Error("AETHER_ZFS names no dataset");
    return (await zfs("list", "-H", "-o", "name", "-t", "filesystem,volume", "-r", this.#parent)).split("\n");
  }

  /** All of them, the oldest first. */
  async snapshotsOf(dataset: string): Promise<readonly (Snapshot & { readonly guid: string })[]> {
    if (!(await this.#exists(dataset))) return [];
    const table = await zfs("get", "-H", "-p", "-r", "-o", "name,property,value", "creation,createtxg,guid", dataset);
    const cells = new Map(table.split("\n").map((line) => [line.slice(0, line.lastIndexOf("\t")), line.split("\t")[2] ?? ""]));
    const names = [...cells.keys()].filter((key) => key.startsWith(`${dataset}@`) && key.endsWith("\tguid"));
    const cell = (name: string, column: string): string => cells.get(`${dataset}@${name}\t${column}`) ?? "";
    return names
      .map((key) => key.slice(dataset.length + 1, key.indexOf("\t")))
      .toSorted((a, b) => Number(cell(a, "createtxg")) - Number(cell(b, "createtxg")))
      .map((name) => ({ name, at: Number(cell(name, "creation")) * 1_000, guid: cell(name, "guid") }));
  }

  /** Completes a pending swap. Destroying a dataset would destroy its snapshots, so one that has some is overwritten; a crash repeats that. */
  async #finishRestore(id: string): Promise<void> {
    const dataset = this.datasetOf(id);
    const restored = this.datasetOf(id, "restored");
    if (!(await this.#exists(restored))) return;
    if ((await this.snapshotsOf(dataset)).length === 0) {
      await this.destroy(dataset);
      return rename(restored, dataset);
    }
    await grow(dataset, await readSize(restored));
    const target = await this.#open(dataset);
    if (target.type === "folder") await emptyFolder(target.path);
    // Until the deletion has reached the pool, the old files still count against the quota.
    await flushToPool(target, dataset);
    await copy(await this.#open(restored), target);
    await flushToPool(target, dataset);
    await this.destroy(restored);
  }

  async #create(dataset: string, bytes: number, type: Disk["type"]): Promise<void> {
    const size = String(wholeMiB(bytes));
    const options = type === "device" ? ["-s", ...(await this.#hidePartitions()), "-V", size] : ["-o", `refquota=${size}`];
    await zfs("create", ...options, dataset);
  }

  /**
   * The options for a new zvol or clone. They alone do not do: ZFS makes the device before it sets them, and keeps one that udev has open.
   * So the parent gets the property too, unless that would replace the device of a zvol which a machine may be using.
   */
  async #hidePartitions(): Promise<readonly string[]> {
    if ((await property("volmode", this.#parent)) === "dev") return hidePartitions;
    const modes = await zfs("list", "-H", "-o", "volmode", "-t", "volume", "-r", this.#parent);
    if (modes.replaceAll("dev", "").trim() === "") await zfs("set", "volmode=dev", this.#parent);
    return hidePartitions;
  }

  async #open(dataset: string): Promise<Disk> {
    if ((await readDiskType(dataset)) === "device") return { type: "device", path: await awaitLink(this.#devices, dataset) };
    if ((await property("mounted", dataset)) !== "yes") await zfs("mount", dataset);
    // A visible `.zfs` would count as data: copies would take it along, and a swap would try to delete the snapshots in it.
    if ((await property("snapdir", dataset)) === "visible") await zfs("set", "snapdir=hidden", dataset);
    return { type: "folder", path: await mountPoint(dataset) };
  }

  #isNewest = async (dataset: string, snapshot: string): Promise<boolean> =>
    (await this.snapshotsOf(dataset)).at(-1)?.name === checkedName(snapshot);

  #exists = async (dataset: string): Promise<boolean> => (await this.datasets()).includes(dataset);
}

const readDiskType = async (dataset: string): Promise<Disk["type"]> =>
  (await property("type", dataset)) === "volume" ? "device" : "folder";
const sizeProperty = async (dataset: string): Promise<string> =>
  (await readDiskType(dataset)) === "device" ? "volsize" : "refquota";
const readSize = async (dataset: string): Promise<number> => Number(await property(await sizeProperty(dataset), dataset));

/** What a dataset grows by when it gets the content of `source`. Only what no snapshot holds is freed: `written`, which zfs-fuse lacks. */
async function measureOverwrite(dataset: string, source: string): Promise<number> {
  const freedBytes = Number(await property("written", dataset).catch(() => 0)) || 0;
  return Math.max(0, Number(await property("referenced", source)) - freedBytes);
}

async function grow(dataset: string, bytes: number): Promise<void> {
  if ((await readSize(dataset)) < bytes) await zfs("set", `${await sizeProperty(dataset)}=${bytes}`, dataset);
}

/** Without compression ZFS stores zeros like any data. So a zvol is emptied, and only the rest is written: it stays sparse. */
async function copy(from: Disk, to: Disk, signal?: AbortSignal): Promise<void> {
  if (from.type === "folder") return copyTree(from.path, to.path, signal);
  await runTool("blkdiscard", ["--force", to.path], slow);
  await copyDevice(from.path, to.path, { sparse: true, signal });
}

/** Waits until all earlier writes are in the pool, and their space is counted. Taking a snapshot does that, so one is taken and destroyed. */
async function flushToPool({ type, path }: Disk, dataset: string): Promise<void> {
  if (type === "device") await syncPaths([path], slow);
  const snapshot = `${dataset}@aether_sync`;
  // A crash may have left it.
  await zfs("snapshot", snapshot).catch(tolerateIf(() => exitsWithZero(zfs("list", "-t", "snapshot", snapshot))));
  await whenIdle("destroy", snapshot);
}

/** Unmounts before renaming. A failed rename mounts the dataset again, so each retry would find it busy from its own unmount. */
async function rename(from: string, to: string): Promise<void> {
  if ((await property("mounted", from)) === "yes") await whenIdle("unmount", from);
  await whenIdle("rename", from, to);
}

/** Of a snapshot, or of any snapshot of a dataset. A clone may lie anywhere in the pool. */
async function hasClones(name: string): Promise<boolean> {
  const [pool = ""] = name.split(/[/@]/);
  const origins = await zfs("list", "-H", "-o", "origin", "-t", "filesystem,volume", "-r", pool);
  return origins.split("\n").some((origin) => origin === name || origin.startsWith(`${name}@`));
}

/**
 * Runs a zfs command, and retries for ten seconds unless the pool shows why it must fail. A dataset stays busy for a moment after its last
 * user has gone, and neither the exit code nor a property shows that.
 */
export async function whenIdle(...words: readonly string[]): Promise<void> {
  for (let tries = 0; ; tries += 1) {
    try {
      return void (await zfs(...words));
    } catch (error) {
      if (!(error instanceof ToolError) || error.exitCode !== 1 || (tries === 0 && (await mustFail(words)))) throw error;
      const hint = "if a machine's disk is busy, see with `lsblk /dev/zd*` whether the node's LVM or RAID holds it";
      if (tries === 20) throw new ToolError(`${error.message}; ${hint}`, error.exitCode);
    }
    await sleep(500);
  }
}

/** Whether the command's dataset is missing, its new name is taken, or a person's `zfs hold` keeps it from being destroyed. */
async function mustFail([verb, ...words]: readonly string[]): Promise<boolean> {
  const [subject = "", newName] = words.filter((word) => !word.startsWith("-"));
  const exists = (name: string) => exitsWithZero(property("type", name));
  if (!(await exists(subject)) || (newName !== undefined && (await exists(newName)))) return true;
  const holds = verb === "destroy" ? await zfs("get", "-H", "-p", "-r", "-o", "value", "userrefs", subject).catch(() => "") : "";
  return /^[1-9]/m.test(holds);
}

async function mountPoint(dataset: string): Promise<string> {
  const path = await property("mountpoint", dataset);
  if (path.startsWith("/")) return path;
  throw new Error(`${dataset} has no mount point; run \`zfs set mountpoint=/srv/aether ${dataset}\``);
}

/**
 * Waits until the zvol's link leads to its device, and returns the link. udev makes it after `zfs create` has returned, and after a rename
 * it leads to the former holder of the name for a while.
 */
async function awaitLink(devices: string, dataset: string): Promise<string> {
  const path = `${devices}/${dataset}`;
  const isLinked = async (): Promise<boolean> => {
    const device = await realpath(path).catch(() => null);
    return device !== null && (await isDeviceOf(dataset, device));
  };
  if (await waitUntil(isLinked, 30_000, { everyMs: 100 })) return path;
  throw new Error(`${path} did not lead to its zvol within 30 s; check that udev runs and has the rules of ZFS`);
}

/** Asks the kernel, with the helper of udev's rule. Where a distribution keeps that elsewhere, the link has to be trusted. */
async function isDeviceOf(dataset: string, device: string): Promise<boolean> {
  for (const program of ["zvol_id", "/usr/lib/udev/zvol_id", "/lib/udev/zvol_id"]) {
    const name = await runTool(program, [device])
      .catch(ifNotInstalled)
      .catch(() => "");
    if (name !== null) return name === dataset;
  }
  return true;
}
