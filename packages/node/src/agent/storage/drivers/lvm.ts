/**
 * Volumes as logical volumes of the group, or thin pool, that AETHER_LVM names. A folder is an ext4 file system on one.
 * The logical volumes of the volume ID are `aether.ID`, its snapshots `aether.ID+NAME`, a draft `aether_ID`, and a committed restore
 * `aether+ID`. A former primary's data is `aether-aside.ID+TIME`. Tags record each one's type, and a snapshot's time.
 */
import { mkdir, readFile, rmdir } from "node:fs/promises";
import { join } from "node:path";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool } from "../../workloads/runtime/tool.ts";
import {
  noAside,
  checkedName,
  noData,
  noSnapshot,
  oldestFirst,
  refuseOverfill,
  reserveOf,
  slow,
  type OpenSnapshot,
  type Pool,
  type Room,
  type Snapshot,
} from "./content.ts";
import { lvm } from "./lvm-command.ts";
import { checkType, copyDevice, wholeMiB } from "./shape.ts";
import { syncPaths } from "../../workloads/runtime/host-files.ts";
import { refuseMountsInside } from "@aether/system/internal/mounts";

interface LogicalVolume {
  readonly bytes: number;
  readonly type: Disk["type"];
  /** When it was taken, if it is a snapshot. */
  readonly at: number;
  /** What it takes of its group or thin pool. An inactive thin volume tells 0. */
  readonly usedBytes: number;
  /** A snapshot that has overflowed. Only an active one tells. */
  readonly isInvalid: boolean;
}

const report = (command: "lvs" | "vgs", columns: string, of: string) =>
  lvm(command, "--noheadings", "--units", "b", "--separator", "|", "--options", columns, of);
const numbersOf = async (...asked: Parameters<typeof report>) => (await report(...asked)).split("|").map(Number.parseFloat);

const nameOf = (id: string): string => `aether.${id}`;
const temporaryName = (id: string): string => `aether_${id}`;
/** Complete. It is the volume's content from the moment that it has this name. */
const restoredOf = (id: string): string => `aether+${id}`;
const asideOf = (id: string, time: string): string => `aether-aside.${id}+${time}`;
const snapshotOf = (id: string, name: string): string => `${nameOf(id)}+${name}`;

export class LvmDriver implements DiskDriver {
  readonly #group: string;
  /** The thin pool, if AETHER_LVM is GROUP/POOL. */
  readonly #pool: string | undefined;

  constructor(place = process.env["AETHER_LVM"] ?? "") {
    [this.#group = "", this.#pool] = place.split("/");
  }

  async probe(): Promise<string | null> {
    if (this.#group === "") return "AETHER_LVM names no volume group";
    return failureMessage(this.#pool ? lvm("lvs", `${this.#group}/${this.#pool}`) : lvm("vgs", this.#group));
  }

  async has(id: string): Promise<boolean> {
    return this.#group !== "" && [...(await this.#volumes()).keys()].some((name) => [nameOf(id), restoredOf(id)].includes(name));
  }

  /** A committed restore is not swapped in yet, and may have overwritten a part of the volume. */
  isBeingRestored = async (id: string): Promise<boolean> => (await this.#volumes()).has(restoredOf(id));

  async attach(id: string, sizeBytes: number, prefer: Disk["type"]): Promise<Disk> {
    const name = nameOf(id);
    const found = await this.describe(id);
    const type = found?.type ?? prefer;
    checkType(type, prefer);
    await this.#makeOrGrow(id, found, wholeMiB(sizeBytes), type);
    const disk = await this.#open(name, type);
    // Resizing at every attach also covers a logical volume that grew in an earlier call which was cut short.
    if (found !== undefined && type === "folder") await runTool("resize2fs", [this.#device(name)], slow);
    return disk;
  }

  describe = async (id: string): Promise<LogicalVolume | undefined> => (await this.#finishRestore(id)).get(nameOf(id));

  /** Makes or grows the volume for a driver above this one, and mounts nothing. Resolves with its device. */
  async provide(id: string, sizeBytes: number, type: Disk["type"]): Promise<string> {
    await this.#makeOrGrow(id, await this.describe(id), wholeMiB(sizeBytes), type);
    return this.activate(id);
  }

  activate = (id: string): Promise<string> => this.#activate(nameOf(id)).then(() => this.#device(nameOf(id)));

  async attachReader(id: string): Promise<Disk> {
    const found = (await this.#volumes()).get(nameOf(id));
    if (found === undefined) throw noData();
    return this.#open(nameOf(id), found.type);
  }

  refuseMounts = (id: string): Promise<void> => refuseMountsInside(this.#mountPoint(nameOf(id)));

  async delete(id: string): Promise<void> {
    await this.refuseMounts(id);
    const snapshots = (await this.listSnapshots(id)).map(({ name }) => snapshotOf(id, name));
    await this.#remove(restoredOf(id), ...snapshots, nameOf(id), temporaryName(id));
  }

  /** Renames the volume and its snapshots, the volume last: a crash must not leave them to the next volume of this id. */
  async setAside(id: string, time: string): Promise<void> {
    if (!(await this.has(id))) return;
    await this.refuseMounts(id);
    await this.#finishRestore(id);
    for (const suffix of [...(await this.listSnapshots(id)).map(({ name }) => `+${name}`), ""]) {
      await this.#unmount(`${nameOf(id)}${suffix}`);
      await lvm("lvrename", this.#group, `${nameOf(id)}${suffix}`, `${asideOf(id, time)}${suffix}`);
    }
  }

  /** As GROUP/NAME, the oldest first, without their snapshots. */
  async listAside(id: string): Promise<readonly string[]> {
    const names = this.#group === "" ? [] : [...(await this.#volumes()).keys()].toSorted();
    return names
      .filter((name) => name.startsWith(asideOf(id, "")) && name.split("+").length === 2)
      .map((name) => `${this.#group}/${name}`);
  }

  poolRoom = async (): Promise<Room | null> => (this.#pool ? this.measurePool() : null);

  /** Outside a thin pool every block is allocated beforehand, so the group needs no reserve. */
  async measurePool(): Promise<Pool> {
    const volumes = [...(await this.#volumes())].flatMap(([name, each]) =>
      name.startsWith(nameOf("")) ? { name, ...each } : [],
    );
    const idOf = (name: string): string => name.slice(nameOf("").length);
    const usedBy = new Map(volumes.map(({ name, usedBytes }) => [idOf(name), usedBytes]));
    const lostSnapshots = volumes.flatMap(({ name, isInvalid }) =>
      isInvalid
        ? idOf(name)
            .replace(/^drbd_/, "")
            .replace("+", "@")
        : [],
    );
    if (!this.#pool) {
      const [totalBytes = 0, freeBytes = 0] = await numbersOf("vgs", "vg_size,vg_free", this.#group);
      return { name: `the volume group ${this.#group}`, totalBytes, freeBytes, reserveBytes: 0, usedBy, lostSnapshots };
    }
    const path = `${this.#group}/${this.#pool}`;
    const read = () => numbersOf("lvs", "lv_size,data_percent,metadata_percent", path);
    const first = await read();
    // An inactive pool tells no percentages.
    const [totalBytes = 0, data = Number.NaN, metadata = 0] = first.some(Number.isNaN)
      ? await this.#activate(this.#pool).then(read)
      : first;
    // Full metadata fails writes as well. It counts only when it runs short, since an empty pool uses a tenth of it.
    const freeBytes = Math.floor(totalBytes * (1 - Math.max(data, metadata >= 80 ? metadata : 0) / 100));
    if (Number.isNaN(freeBytes)) throw new Error(`${path} tells no free space; see whether it is a thin pool: lvs ${path}`);
    return {
      name: `the thin pool ${path}`,
      totalBytes,
      freeBytes,
      reserveBytes: reserveOf(totalBytes, 0.1),
      usedBy,
      lostSnapshots,
    };
  }

  /** The device mapper freezes a mounted file system for the moment. Outside a thin pool a snapshot gets room for every block. */
  async takeSnapshot(id: string, name: string): Promise<void> {
    const volumes = await this.#finishRestore(id);
    const origin = volumes.get(nameOf(id));
    if (volumes.has(snapshotOf(id, checkedName(name)))) return;
    if (origin === undefined) throw noData();
    await this.#activate(nameOf(id));
    await this.#snapshot(nameOf(id), snapshotOf(id, name), origin);
  }

  async listSnapshots(id: string): Promise<readonly Snapshot[]> {
    const prefix = snapshotOf(id, "");
    const all = [...(await this.#volumes())].filter(([name]) => name.startsWith(prefix));
    return oldestFirst(all.map(([name, { at }]) => ({ name: name.slice(prefix.length), at })));
  }

  async openSnapshot(id: string, name: string): Promise<OpenSnapshot> {
    const [snapshot, { type }] = await this.#find(id, name);
    return { ...(await this.#open(snapshot, type, "ro")), close: () => this.#unmount(snapshot) };
  }

  async openAside(id: string, time: string): Promise<OpenSnapshot> {
    const name = asideOf(id, time);
    const found = (await this.#volumes()).get(name);
    if (found === undefined) throw noAside(time);
    return { ...(await this.#open(name, found.type, "ro")), close: () => this.#unmount(name) };
  }

  async deleteSnapshot(id: string, name: string): Promise<void> {
    await this.#remove(snapshotOf(id, checkedName(name)));
  }

  /**
   * Restores the snapshot like a backup, because `lvconvert --merge` would use it up. In a thin pool, a snapshot of the snapshot saves the
   * copy.
   */
  async rollBack(id: string, name: string): Promise<void> {
    const [snapshot, found] = await this.#find(id, name);
    if (this.#pool) {
      await this.#finishRestore(id);
      await this.#snapshot(snapshot, restoredOf(id), found);
      await this.#finishRestore(id);
    } else
      await this.#restore(id, found.bytes, found.type, (temporary) =>
        copyDevice(this.#device(snapshot), this.#device(temporary)),
      );
  }

  async measureRollBack(id: string, name: string, withNewSnapshot = false): Promise<number> {
    if (this.#pool) return 0;
    const [, { bytes }] = await this.#find(id, name);
    return bytes + (withNewSnapshot ? thickSnapshotBytes((await this.#volumes()).get(nameOf(id))?.bytes ?? 0) : 0);
  }

  /** Outside a thin pool a volume with snapshots is overwritten, so it must first grow to the draft's size. */
  async measureSwap(id: string, withNewSnapshot = false): Promise<number> {
    if (this.#pool || (!withNewSnapshot && (await this.listSnapshots(id)).length === 0)) return 0;
    const volumes = await this.#volumes();
    const presentBytes = volumes.get(nameOf(id))?.bytes ?? 0;
    const growthBytes = (volumes.get(temporaryName(id))?.bytes ?? 0) - presentBytes;
    return growthBytes + (withNewSnapshot ? thickSnapshotBytes(presentBytes) : 0);
  }

  async replace(id: string, sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    const found = (await this.#volumes()).get(nameOf(id));
    if (found !== undefined && found.type !== type) throw new Error(`the volume is no ${type}`);
    await this.#restore(id, Math.max(wholeMiB(sizeBytes), found?.bytes ?? 0), type, async (temporary) =>
      fill(await this.#open(temporary, type)),
    );
  }

  /**
   * Invariant: the volume is untouched until the draft is complete, synced and renamed. That rename is the commit point: after it
   * `#finishRestore` completes the swap, also after a crash.
   */
  async #restore(id: string, bytes: number, type: Disk["type"], fill: (temporary: string) => Promise<void>): Promise<void> {
    const staging = temporaryName(id);
    await this.#finishRestore(id);
    try {
      await this.#create(staging, bytes, type);
      await fill(staging);
      await this.#unmount(staging);
      await syncPaths([this.#device(staging)], slow);
      // After the commit a full group would leave the volume unusable until somebody makes room.
      await refuseOverfill(this, await this.measureSwap(id), "the new data beside the volume's snapshots");
      await lvm("lvrename", this.#group, staging, restoredOf(id));
    } finally {
      await this.#remove(staging);
    }
    await this.#finishRestore(id);
  }

  /**
   * Completes a pending swap. Outside a thin pool, removing a volume would remove its snapshots, so a volume that has some is overwritten
   * instead. After a crash that copy starts again. Returns the group's logical volumes as they are afterwards.
   */
  async #finishRestore(id: string): Promise<ReadonlyMap<string, LogicalVolume>> {
    const volumes = await this.#volumes();
    const name = nameOf(id);
    const restored = restoredOf(id);
    const old = volumes.get(name);
    const next = volumes.get(restored);
    if (next === undefined) return volumes;
    if (old === undefined || this.#pool || (await this.listSnapshots(id)).length === 0) {
      await this.#remove(name);
      await lvm("lvrename", this.#group, restored, name);
    } else {
      await this.#unmount(name);
      await this.#grow(id, old, next.bytes);
      await this.#activate(name, restored);
      await copyDevice(this.#device(restored), this.#device(name));
      await this.#remove(restored);
    }
    return this.#volumes();
  }

  async #makeOrGrow(id: string, found: LogicalVolume | undefined, bytes: number, type: Disk["type"]): Promise<void> {
    if (found !== undefined) return this.#grow(id, found, bytes);
    // It gets its name when it is complete, so a volume with data is never formatted.
    await this.#create(temporaryName(id), bytes, type);
    await lvm("lvrename", this.#group, temporaryName(id), nameOf(id));
  }

  async #create(name: string, bytes: number, type: Disk["type"]): Promise<void> {
    await this.#remove(name);
    const size = this.#pool ? ["--thinpool", this.#pool, "--virtualsize"] : ["--size"];
    await lvm("lvcreate", "--yes", "--name", name, "--addtag", type, ...size, `${bytes}b`, this.#group);
    if (type === "folder") await runTool("mkfs.ext4", ["-q", "-m", "0", this.#device(name)], slow);
    else await this.#erase(name, 0);
  }

  /** Outside a thin pool it asks for a little more than the origin's size. LVM reduces that to what the blocks and their table need. */
  async #snapshot(origin: string, name: string, { type, bytes }: LogicalVolume): Promise<void> {
    const room = this.#pool ? [] : ["--size", `${thickSnapshotBytes(bytes)}b`];
    const tags = ["--addtag", type, "--addtag", `at=${Date.now()}`];
    await lvm("lvcreate", "--yes", "--snapshot", "--name", name, ...tags, ...room, `${this.#group}/${origin}`);
  }

  async #grow(id: string, found: LogicalVolume, bytes: number): Promise<void> {
    if (found.bytes >= bytes) return;
    const name = nameOf(id);
    // Outside a thin pool LVM resizes an origin only while it is inactive.
    if (!this.#pool && (await this.listSnapshots(id)).length > 0) {
      await this.#unmount(name);
      await lvm("lvchange", "--yes", "--activate", "n", `${this.#group}/${name}`);
    }
    await lvm("lvextend", "--size", `${bytes}b`, `${this.#group}/${name}`);
    await this.#activate(name);
    if (found.type === "device") await this.#erase(name, found.bytes);
  }

  async #open(name: string, type: Disk["type"], access: "ro" | "rw" = "rw"): Promise<Disk> {
    const device = this.#device(name);
    const point = this.#mountPoint(name);
    await this.#activate(name);
    if (type === "device") return { type, path: device };
    await mkdir(point, { recursive: true });
    if (!(await isMounted(point))) await runTool("mount", ["-t", "ext4", "-o", `${access},nodev,nosuid`, device, point]);
    // The data lies in a subfolder, because databases refuse a folder that holds lost+found.
    if (access === "rw") await mkdir(join(point, "data"), { recursive: true });
    return { type, path: join(point, "data") };
  }

  async #find(id: string, name: string): Promise<readonly [string, LogicalVolume]> {
    const found = (await this.#volumes()).get(snapshotOf(id, checkedName(name)));
    if (found === undefined) throw noSnapshot(name);
    if (!this.#pool) await this.#activate(snapshotOf(id, name));
    if (!this.#pool && (await this.#volumes()).get(snapshotOf(id, name))?.isInvalid === true)
      throw new Error(`the snapshot ${name} has overflowed, and its content is lost; remove it, and use another or a backup`);
    return [snapshotOf(id, name), found];
  }

  /** Zeroes the volume from this byte on: a machine must not read what a deleted volume has left. A thin pool zeroes its blocks itself. */
  async #erase(name: string, fromByte: number): Promise<void> {
    if (!this.#pool)
      await runTool("blkdiscard", ["--force", "--zeroout", "--offset", String(fromByte), this.#device(name)], slow);
  }

  async #unmount(name: string): Promise<void> {
    const point = this.#mountPoint(name);
    if (!(await isMounted(point))) return;
    await refuseMountsInside(point);
    await runTool("umount", [point], slow);
    await rmdir(point);
  }

  async #remove(...names: readonly string[]): Promise<void> {
    const volumes = await this.#volumes();
    for (const name of names.filter((each) => volumes.has(each))) {
      await this.#unmount(name);
      await lvm("lvremove", "--yes", `${this.#group}/${name}`);
    }
  }

  async #volumes(): Promise<ReadonlyMap<string, LogicalVolume>> {
    if (this.#group === "") throw new Error("AETHER_LVM names no volume group; set it again, and restart the agent");
    const table = await report("lvs", "lv_name,lv_size,origin_size,lv_attr,data_percent,lv_tags", this.#group);
    return new Map(
      [...table.matchAll(/(\S+)\|(\d+)B\|(\d*)B? *\|(\S+)\|([\d.]*) *\|(\S*)/g)].map(
        ([, name = "", bytes, originBytes, attributes = "", percent, tags = ""]) => [
          name,
          {
            // Outside a thin pool, a snapshot's own size is only its room for changes. Its content has the size of its origin.
            bytes: Number((!this.#pool && Number(originBytes)) || bytes),
            type: tags.split(",").includes("folder") ? "folder" : "device",
            at: Number(/at=(\d+)/.exec(tags)?.[1] ?? 0),
            usedBytes: Math.floor(Number(bytes) * (this.#pool ? Number(percent) / 100 : 1)),
            // The fifth letter is the state (lvs(8)): I is an invalid snapshot, and S one that is suspended too.
            isInvalid: /^.{4}[IS]/.test(attributes),
          },
        ],
      ),
    );
  }

  #activate = (...names: readonly string[]) =>
    lvm("lvchange", "--yes", "--activate", "y", "--ignoreactivationskip", ...names.map((name) => `${this.#group}/${name}`));
  #device = (name: string): string => `/dev/${this.#group}/${name}`;
  #mountPoint = (name: string): string => `/run/aether-lvm/${this.#group}/${name.replace(/^aether\./, "")}`;
}

export const isMounted = async (point: string): Promise<boolean> =>
  (await readFile("/proc/mounts", "utf8")).includes(` ${point} `);

/** Outside a thin pool a snapshot has room for a change of every block, so that it never overflows. */
const thickSnapshotBytes = (originBytes: number): number => wholeMiB(originBytes * 1.01 + 2 ** 20);
