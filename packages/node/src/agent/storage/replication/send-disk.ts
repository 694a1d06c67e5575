/**
 * The primary's end of a copy of a machine's disk, which never pauses the machine. The replica gets it as one raw file, by the records of
 * send.ts. That file's stamp in the listing is the tag of a dirty bitmap in QEMU.
 *
 * Invariant: a bitmap has every write since the moment of the listing that bears its tag. So that listing, with the chunks that the
 * bitmap marks, is the disk. Without such a bitmap, as after a start or a migration, the whole disk is read.
 */
import { randomUUID } from "node:crypto";
import { constants, open, rm, type FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { runTool } from "../../workloads/runtime/tool.ts";
import {
  copyAtOneMoment,
  endDiskCopy,
  TrackedDisk,
  type DiskState,
  type MachineDisk,
} from "../../workloads/runtime/vm/disk-copy.ts";
import { measureFileSystem } from "../drivers/file-system.ts";
import { alone, type Together } from "./copy-set.ts";
import { readQcow2, readQcow2Header, readRaw, type Chunks } from "./disk-chunks.ts";
import {
  chunkBytes,
  digestOfChunk,
  filesOf,
  hole,
  isSameListing,
  segmented,
  type Entry,
  type FileEntry,
  type Listing,
} from "./listing.ts";
import type { Source } from "./mirror.ts";
import { pass } from "./pass.ts";
import type { Records } from "./records.ts";
import { SegmentSender } from "./segments.ts";
import { baseName } from "../drivers/disk-head.ts";
import { inventory } from "./send.ts";
import { hasRoom } from "./store.ts";

export interface DiskVolume {
  /** The volume's folder, or where that would be. */
  readonly place: string;
  readonly file: string;
  readonly format: "raw" | "qcow2";
  /** Of the raw file in the copy. */
  readonly path: string;
  /** The other files of its folder are copied too: a machine keeps UEFI's variables and its TPM's state there. */
  readonly hasFiles: boolean;
}

export async function sendDisk(records: Records, disk: DiskVolume, source: Source, signal: AbortSignal) {
  const { listing, held } = await inventory(records);
  const together = source.together ?? alone;
  const copy = new DiskCopy(records, disk, listing, held, signal);
  // All disks of a set learn at one time whether the machine runs.
  await together("begin", null, async () => null);
  const machine = source.machine?.();
  await (machine === undefined ? copy.readStopped(source, together) : copy.readRunning(machine, together));
  return copy.commit();
}

/** The volume with UEFI's variables and the TPM's state, as a part of a set. What is the same before and after the disks' moment belongs to it. */
export async function sendFirmware(records: Records, place: string, { together = alone }: Source, signal: AbortSignal) {
  const { listing: before, held } = await inventory(records);
  const segments = new SegmentSender(records, held);
  const onChunk = (digest: string, bytes: Buffer) => sendOnce(records, held, digest, bytes);
  const read = (): Promise<Listing> => pass(place, { before, onChunk, segments, isPaused: false, signal });
  await together("begin", null, async () => null);
  const listing = await read();
  const onBegun = async (): Promise<void> => {
    if (!isSameListing(listing, await read())) throw new Error(firmwareChanged);
  };
  await together("moment", { onBegun }, copyAtOneMoment);
  await commitListing(records, listing);
  return { afterMs: 0, bytes: filesOf(listing).reduce((sum, { size }) => sum + size, 0) };
}

const firmwareChanged = "the machine has changed its firmware's state; the copy is tried again";

/** The replica expects a draft before the listing that it commits. */
async function commitListing(records: Records, listing: Listing): Promise<void> {
  for (const last of ["draft", "done"] as const) {
    await records.writeListing(listing);
    await records.write(last);
  }
  await records.read("done");
}

async function sendOnce(records: Records, held: Set<string>, digest: string, bytes: Buffer): Promise<void> {
  if (!held.has(digest)) await records.write("chunk", bytes);
  held.add(digest);
}

class DiskCopy {
  readonly #records: Records;
  readonly #disk: DiskVolume;
  /** What the replica has: the listing of its copy, and chunks. */
  readonly #before: Listing;
  readonly #held: Set<string>;
  readonly #sender: SegmentSender;
  readonly #signal: AbortSignal;
  readonly #began = performance.now();
  readonly #tag = randomUUID();
  #others: Listing;
  #chunks: string[] = [];
  /** Set for a large disk. */
  #segments: readonly string[] | undefined;
  #sizeBytes = 0;
  #afterMs = 0;

  constructor(records: Records, disk: DiskVolume, before: Listing, held: Set<string>, signal: AbortSignal) {
    this.#records = records;
    this.#disk = disk;
    this.#before = before;
    this.#held = held;
    this.#signal = signal;
    this.#sender = new SegmentSender(records, held);
    this.#others = disk.hasFiles ? before : new Map([["/", { type: "folder", ...inodeOf("/", 0o700, "") }]]);
  }

  async readRunning(machine: MachineDisk, together: Together): Promise<void> {
    await endDiskCopy(machine.runFolder);
    const tracked = new TrackedDisk(machine, chunkBytes);
    const known = this.#before.get(this.#disk.path);
    let state = await tracked.inspect();
    const { sizeBytes, changedBytes } = state;
    const isAlike = known?.type === "file" && known.size === sizeBytes && "segments" in known === this.#sender.takes(sizeBytes);
    const base = isAlike && changedBytes.has(known.stamp) ? known : undefined;
    let since = base?.stamp;
    await tracked.untrackAllBut(state, since);
    this.#beginWith(sizeBytes, base);
    // Reading a raw disk while it changes needs no room, and the bitmap tells what to read again. A qcow2 image's tables are in QEMU's cache.
    if (since === undefined && this.#disk.format === "raw") {
      await tracked.track(state, (since = randomUUID()));
      await withFile(this.#disk.file, (file) => this.#send(readRaw(file, sizeBytes)));
      state = await tracked.inspect();
    }
    await this.#readChanges(tracked, state, since, together);
  }

  async readStopped({ writer }: Source, together: Together): Promise<void> {
    const refuseWriter = (): void => {
      if (writer() !== undefined) throw new Error("the machine has started while its disk was read; the copy is tried again");
    };
    await withFile(this.#disk.file, async (file) => {
      const header = this.#disk.format === "raw" ? undefined : await readQcow2Header(file, true);
      this.#beginWith(header?.sizeBytes ?? (await sizeOf(file, this.#disk.file)));
      const send = (base?: FileHandle) =>
        this.#send(header === undefined ? readRaw(file, this.#sizeBytes) : readQcow2(file, this.#sizeBytes, base), refuseWriter);
      const isLinked = header !== undefined && header.backingName.at !== 0;
      await (isLinked ? withFile(join(dirname(this.#disk.file), baseName), send) : send());
    });
    await this.#readOthers();
    await together("moment", { onBegun: async () => refuseWriter() }, copyAtOneMoment);
  }

  async commit() {
    const { path } = this.#disk;
    const size = this.#sizeBytes;
    const content = this.#segments === undefined ? { chunks: this.#chunks } : { chunks: [segmented], segments: this.#segments };
    const entry: Entry = { type: "file", ...inodeOf(path, 0o600, this.#tag), size, ...content, settled: false };
    await commitListing(this.#records, new Map(this.#others).set(path, entry));
    return { afterMs: this.#afterMs, bytes: size };
  }

  #beginWith(sizeBytes: number, base?: FileEntry): void {
    this.#sizeBytes = sizeBytes;
    if (this.#sender.takes(sizeBytes)) this.#segments = base?.segments ?? [];
    else this.#chunks = Array.from({ length: Math.ceil(sizeBytes / chunkBytes) }, (_, at) => base?.chunks[at] ?? hole);
  }

  /** QEMU copies to this disk, so the network's speed does not matter to the guest. The image has no name, so a crash leaves nothing. */
  async #readChanges(
    tracked: TrackedDisk,
    { changedBytes, allocatedBytes }: DiskState,
    since: string | undefined,
    together: Together,
  ): Promise<void> {
    const image = `${this.#disk.place}@changes`;
    const bytes = changedBytes.get(since ?? "") ?? allocatedBytes;
    const noRoom = new Error(`${dirname(image)} has no room for the ${bytesText(bytes)} that the copy must set aside`);
    if (!(await hasRoom(dirname(image), bytes)) || (await entersReserve(dirname(image), bytes))) throw noRoom;
    // While the job runs, a guest's write fails if the old block cannot be saved. Other copies and guests fill this disk too.
    const checkRoom = async (): Promise<void> => {
      if (!(await hasRoom(dirname(image), 0))) throw noRoom;
    };
    await this.#readOthers();
    try {
      await rm(image, { force: true });
      await (await open(image, "wx", 0o600)).close();
      await runTool("qemu-img", ["create", "-q", "-f", "qcow2", "--", image, String(this.#sizeBytes)]);
      await withFile(image, async (file) => {
        this.#afterMs = Math.floor(performance.now() - this.#began);
        const onBegun = async (): Promise<void> => {
          await rm(image);
          // What is the same before and after the disk's moment belongs to it.
          if (!(await this.#readOthers())) throw new Error(firmwareChanged);
        };
        const copy = { disk: tracked, image, since, next: this.#tag, checkRoom, signal: this.#signal };
        let missing = (await together("moment", { onBegun, copy }, copyAtOneMoment)).get(tracked) ?? 0;
        await this.#send(readQcow2(file, this.#sizeBytes), () => (missing -= 1));
        // QEMU writes the image's tables when it closes it, and tells no failure of that.
        if (missing !== 0) throw new Error(`QEMU has not written all changes to ${dirname(image)}; check that disk`);
      });
    } finally {
      await rm(image, { force: true });
    }
  }

  /** True if they are as they were. */
  async #readOthers(): Promise<boolean> {
    if (!this.#disk.hasFiles) return true;
    const before = this.#others;
    const onChunk = (digest: string, bytes: Buffer) => sendOnce(this.#records, this.#held, digest, bytes);
    this.#others = await pass(this.#disk.place, {
      before,
      onChunk,
      segments: this.#sender,
      isPaused: false,
      signal: this.#signal,
      except: this.#disk.path,
    });
    return isSameListing(before, this.#others);
  }

  async #send(chunks: Chunks, onChunk?: () => void): Promise<void> {
    const signal = this.#signal;
    async function* watched(): Chunks {
      for await (const chunk of chunks) {
        signal.throwIfAborted();
        onChunk?.();
        yield chunk;
      }
    }
    if (this.#segments !== undefined) {
      this.#segments = await this.#sender.send(this.#disk.path, this.#sizeBytes, this.#segments, watched());
      return;
    }
    for await (const [index, bytes] of watched()) {
      const digest = digestOfChunk(bytes);
      if (digest !== hole) await sendOnce(this.#records, this.#held, digest, bytes);
      this.#chunks[index] = digest;
    }
  }
}

/** Whether so many bytes would make the disk count as low, which costs its volumes their scheduled snapshots. */
async function entersReserve(folder: string, bytes: number): Promise<boolean> {
  const { freeBytes, reserveBytes } = await measureFileSystem(folder);
  return freeBytes >= reserveBytes && freeBytes - bytes < reserveBytes;
}

/** QEMU opens its disks as the agent's user, so their owner is not kept. */
const inodeOf = (path: string, mode: number, stamp: string) => ({ path, mode, uid: 0, gid: 0, mtimeMs: Date.now(), stamp });

/** The folder may have been a container's, so a link is not followed. A device's link is LVM's own. */
async function withFile(path: string, use: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(path, constants.O_RDONLY | (path.startsWith("/dev/") ? 0 : constants.O_NOFOLLOW));
  try {
    await use(file);
  } finally {
    await file.close();
  }
}

async function sizeOf(file: FileHandle, path: string): Promise<number> {
  const stats = await file.stat();
  return stats.isFile() ? stats.size : Number(await runTool("blockdev", ["--getsize64", path]));
}
