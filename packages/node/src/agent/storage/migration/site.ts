/** One side's data of one volume: where it lies, its notes, and its checksum. */
import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { keepsImage, type MoveRole, type VolumeMove } from "@aether/core/internal/migration/volume/protocol";
import { isPrimaryOn, volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { isSamePlace, isShared, type Storage } from "@aether/core/internal/workloads/spec/storage";
import { listFolder } from "@aether/system/internal/durable-file";
import { runTool } from "../../workloads/runtime/tool.ts";
import { listTravellingSnapshots, noData, refuseOverfill, slow, type Disk } from "../drivers/content.ts";
import { DataNotes, migrationNotes, migrationNotesFolder } from "../drivers/data-notes.ts";
import { markFolder } from "../drivers/epoch-mark.ts";
import { forgetPromotion } from "../drivers/promotion-note.ts";
import { locateVolume, type VolumeSources } from "../volumes/volumes.ts";
import { Conversion } from "./conversion.ts";
import type { Move } from "./ports.ts";
import { askWorker } from "./programs.ts";
import { syncPaths } from "../../workloads/runtime/host-files.ts";
import { abilitiesOf, isImage } from "@aether/core/internal/workloads/spec/drivers";

/** A machine's raw disk, which is a device or the only file of a folder; or a tree of files, whose `bytes` are 0. */
export interface Content {
  readonly shape: "disk" | "tree";
  readonly path: string;
  readonly bytes: number;
}

type Located = Awaited<ReturnType<typeof locateVolume>>;

/** Longer than the tick by which the kernel stamps files. */
const tickMs = 20;

export class Site {
  readonly volume: VolumeMove;
  readonly notes: DataNotes;
  readonly #sources: VolumeSources;
  readonly #migration: string;
  readonly #role: MoveRole;
  readonly #storage: Storage;
  readonly #at: Located;
  readonly #conversion: Conversion;

  static async open(sources: VolumeSources, move: Move, role: MoveRole, volume: VolumeMove): Promise<Site> {
    return new Site(
      sources,
      move,
      role,
      volume,
      await locateVolume(sources, volume.id, role === "source" ? volume.from : { ...volume.to, isLimited: volume.isLimited }),
    );
  }

  private constructor(sources: VolumeSources, move: Move, role: MoveRole, volume: VolumeMove, at: Located) {
    this.#sources = sources;
    this.#migration = move.id;
    this.#conversion = new Conversion(move, role, volume, at.disks);
    this.#role = role;
    this.volume = volume;
    this.#at = at;
    this.#storage = role === "source" ? volume.from : volume.to;
    this.notes = migrationNotes(at, this.#storage);
  }

  has = async (note: "closed" | "filling" | "complete"): Promise<boolean> =>
    (await this.notes.values(note)).includes(this.#migration);

  /** Other migrations' notes stay unless they are void: a source that was lost may act late, on shared data that a later one has closed. */
  async setClosed(isClosed: boolean): Promise<void> {
    const reopened = volumesInView.get(this.#sources.view(), this.volume.id)?.reopened ?? [];
    const notes = await this.notes.values("closed");
    if (isClosed && !notes.includes(this.#migration)) await this.notes.add("closed", this.#migration);
    for (const each of notes)
      if (each === this.#migration ? !isClosed : reopened.includes(each)) await this.notes.remove("closed", each);
  }

  async content(): Promise<Content> {
    if (!(await this.#at.disks.has(this.volume.id))) throw noData();
    if (this.#conversion.isImage) return readRawFile(await this.#conversion.openRaw());
    return this.#contentOf(await this.#at.disks.attachReader(this.volume.id));
  }

  /** The snapshots that are sent one by one, the oldest first. An image that stays an image has its snapshots inside. */
  async listSnapshots(): Promise<readonly string[]> {
    const { id } = this.volume;
    if (keepsImage(this.volume) || !(await this.#at.disks.has(id))) return [];
    return (await listTravellingSnapshots(this.#at.disks, id)).filter((name) => name !== this.#bookend);
  }

  /** `use` gets the snapshot's content, and its checksum. */
  async readSnapshot(name: string, use: (content: Content, digest: string) => Promise<void>, signal: AbortSignal): Promise<void> {
    const snapshot = await this.#at.disks.openSnapshot(this.volume.id, name);
    try {
      const content = await this.#contentOf(snapshot);
      await use(content, await this.#read(content, "all", 0, signal));
    } finally {
      await snapshot.close();
    }
  }

  /** The target has just been given the content of the source's snapshot, whose checksum is `digest`. */
  async takeSnapshot(name: string, digest: string, signal: AbortSignal): Promise<void> {
    const { id } = this.volume;
    const content = await this.content();
    await syncContent(content, signal);
    if ((await this.#read(content, "all", 0, signal)) !== digest)
      throw new Error(`the checksums of snapshot ${name} differ; check both nodes' disks and memory`);
    await refuseOverfill(this.#at.disks, 1, "the volume's snapshots");
    await this.#conversion.writeImage();
    await this.#at.disks.takeSnapshot(id, name);
  }

  /** Makes the target's copy, or finds the one that this migration has begun. It never takes other data. */
  async prepare({ shape, bytes }: Omit<Content, "path">): Promise<Content> {
    const { id, sizeBytes, tenant } = this.volume;
    const { disks } = this.#at;
    const own = new DataNotes(this.#at);
    if (!(await this.has("filling"))) {
      if (await this.#conversion.hasOwnData()) throw new Error("the node has other data of the volume; delete that there");
      await own.set("tenant", tenant ?? "");
      await own.set("standby-data", null);
      if (this.#storage.location !== undefined && !isShared(this.#storage.driver)) await own.set("node", this.#sources.node);
      await this.#at.files.remove(migrationNotesFolder(this.#at.place, this.#storage));
      await this.notes.set("filling", this.#migration);
    }
    // The source's device may be larger than the volume, as LVM rounds up to its extents.
    const disk = await disks.attach(id, Math.max(sizeBytes, bytes), shape === "disk" ? "device" : "folder");
    if (shape === "tree" || disk.type === "device") return { shape, path: disk.path, bytes };
    const path = this.#conversion.isImage ? await this.#conversion.openRaw() : join(disk.path, "disk.raw");
    await runTool("sh", ["-c", 'umask 77; exec truncate --size "$1" -- "$0"', path, String(bytes)]);
    return { shape, path, bytes };
  }

  /** Reads what has changed since the last call. A file that is unchanged since `settledBefore` is not read again. */
  async digest(settledBefore: number | "now", signal: AbortSignal): Promise<string> {
    const content = await this.content();
    const before = settledBefore === "now" ? Date.now() + 1 : settledBefore;
    await mkdir(dirname(this.#cache), { recursive: true, mode: 0o700 });
    // A later write must get a later time.
    if (settledBefore === "now") await sleep(tickMs);
    return this.#read(content, "update", before, signal);
  }

  /** Also takes the bookend: a snapshot of exactly what was sealed, where that copies nothing. */
  async seal(signal: AbortSignal): Promise<string> {
    const syncing = this.#role === "target" ? this.content().then((content) => syncContent(content, signal)) : undefined;
    const [digest] = await Promise.all([this.digest("now", signal), syncing]);
    await (this.#role === "target" ? this.#conversion.writeImage() : this.#conversion.dropRaw());
    if (this.#hasBookend) await this.#at.disks.takeSnapshot(this.volume.id, this.#bookend);
    return digest;
  }

  /** The checksum from a full reading. Null for a target in use without a bookend: what is unchanged there is as it was sealed. */
  async verify(signal: AbortSignal): Promise<string | null> {
    if (this.#hasBookend) {
      const snapshot = await this.#at.disks.openSnapshot(this.volume.id, this.#bookend);
      try {
        return await this.#read(await this.#contentOf(snapshot), "all", 0, signal);
      } finally {
        await snapshot.close();
      }
    }
    const content = await this.content();
    if (this.#role === "source") {
      const digest = await this.#read(content, "all", 0, signal);
      await this.#conversion.dropRaw();
      return digest;
    }
    // A disk has no times to trust, so its seal has read every byte.
    if (content.shape === "tree") await this.#read(content, "unchanged", 0, signal);
    return null;
  }

  async tidy(): Promise<void> {
    await this.#conversion.dropRaw();
    if (this.#hasBookend) await this.#at.disks.deleteSnapshot(this.volume.id, this.#bookend);
    const folder = dirname(this.#cache);
    for (const name of await listFolder(folder)) if (join(folder, name).startsWith(this.#cache)) await rm(join(folder, name));
  }

  /** Only data that this migration has closed or is filling. Folders, datasets and logical volumes of one node share their epoch mark. */
  async discard(): Promise<void> {
    const { id } = this.volume;
    const { disks, place, files } = this.#at;
    const { node, dataDir } = this.#sources;
    if (!(await this.has(this.#role === "source" ? "closed" : "filling"))) return;
    const order = volumesInView.get(this.#sources.view(), id);
    const bound = isPrimaryOn(order?.holders, node) ? order : undefined;
    if (bound !== undefined && isSamePlace(bound, this.#storage)) return this.setClosed(false);
    const deletion = this.#conversion.sharesFolder ? this.#conversion.deleteOwnData() : disks.delete(id);
    await (this.#sources.faults?.watch("delete", id, deletion) ?? deletion);
    if (bound === undefined || isShared(bound.driver)) await forgetPromotion(dataDir, id);
    if (bound === undefined || (await locateVolume(this.#sources, id, bound)).place !== place)
      await files.remove(markFolder(place));
    await files.remove(migrationNotesFolder(place, this.#storage));
  }

  get #bookend(): string {
    return `migration-${this.#migration}`;
  }

  /** Elsewhere a snapshot is a copy, or takes the room of one. */
  get #hasBookend(): boolean {
    const { reach, pool } = abilitiesOf(this.#storage.driver);
    const isThin = pool === "zfs" || (pool === "lvm" && process.env["AETHER_LVM"]?.includes("/") === true);
    return reach === "node" && isThin;
  }

  get #cache(): string {
    return join(this.#sources.dataDir, "volume-migrations", `${this.#migration}.${this.volume.id}@${this.#role}`);
  }

  #read({ shape, path, bytes }: Content, read: "update" | "all" | "unchanged", settledBefore: number, signal: AbortSignal) {
    return shape === "disk"
      ? askWorker("diskDigester", { path, bytes }, signal)
      : askWorker("treeDigester", { root: path, cache: this.#cache, read, settledBefore }, signal);
  }

  async #contentOf({ type, path }: Disk): Promise<Content> {
    if (type === "device") return { shape: "disk", path, bytes: Number(await runTool("blockdev", ["--getsize64", path])) };
    // An image holds only the disk. The folder may also hold the image that is being made.
    if (isImage(this.volume.to.driver) && !keepsImage(this.volume)) return readRawFile(join(path, "disk.raw"));
    const listing = "-mindepth 1 -maxdepth 1 ( -name disk.raw -type f -printf %s -o -printf x -quit )".split(" ");
    const found = this.volume.isMachine ? await runTool("find", [`${path}/`, ...listing]) : "";
    return /^\d+$/.test(found)
      ? { shape: "disk", path: join(path, "disk.raw"), bytes: Number(found) }
      : { shape: "tree", path, bytes: 0 };
  }
}

const readRawFile = async (path: string): Promise<Content> => ({
  shape: "disk",
  path,
  bytes: Number(await runTool("stat", ["-c", "%s", "--", path])),
});

/** A disk's file is synced with its folder, which is new too. */
export async function syncContent({ shape, path }: Content, signal: AbortSignal): Promise<void> {
  if (shape === "tree") await runTool("sync", ["--file-system", path], { ...slow, signal });
  else await syncPaths([path, dirname(path), dirname(dirname(path))], { ...slow, signal });
}
