/**
 * Takes the snapshots of a machine's volumes along in a live migration (docs/internals/workloads.md). The source
 * replays them, the oldest first: it makes the target's disk equal to a snapshot, and has the target take a snapshot of that name. Only blocks
 * that differ are written, so the snapshots share their blocks on the target too.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { MigrationProgress } from "@aether/core/internal/migration/vm/protocol";
import type { Drive } from "../runtime/vm/monitor.ts";
import { blockBytes, compareAll, type Block, type DigestBlocks } from "./comparison.ts";
import { seedPieceBytes, type Control } from "./control.ts";
import { digestOf, digestOwnBlocks } from "./digests.ts";
import { NbdClient, nbdSocket } from "./nbd.ts";

/** UEFI's variables and the TPM's state, by the names of their files. */
export type FirmwareState = ReadonlyMap<string, Buffer>;

/** A local volume of the machine, on either node. */
export interface SnapshotVolume {
  readonly id: string;
  /** Its drive in QEMU, or "" for the firmware's volume. */
  readonly drive: string;
  /** The snapshots that are to travel, the oldest first. */
  list(): Promise<readonly string[]>;
  readDisk(name: string, use: (disk: NbdClient) => Promise<void>, signal: AbortSignal): Promise<void>;
  readFirmware(name: string): Promise<FirmwareState>;
  /** Takes a snapshot of the disk as it is, with these files. */
  take(name: string, firmware: FirmwareState): Promise<void>;
  /** Rejects when the volume's storage is nearly full. */
  checkRoom(): Promise<void>;
}

export interface Replay {
  readonly volume: SnapshotVolume;
  readonly names: readonly string[];
}

export interface SnapshotLink {
  readonly control: Control;
  readonly peer: string;
  readonly runFolder: string;
  readonly bytesPerSecond: number | null;
  readonly signal: AbortSignal;
  /** The path of a socket that leads to the target's NBD server, for one connection. */
  readonly offerDisk: () => Promise<string>;
  readonly onProgress: (progress: MigrationProgress) => void;
}

/** UEFI's variables have at most 4 MiB, and a TPM's state less. */
const firmwareBytesMax = 16 * 2 ** 20;

export class SnapshotSender {
  /** The drives whose copy has the newest snapshot's blocks. A mirror that began by copying all would end that sharing. */
  readonly drives: readonly Drive[];
  readonly #link: SnapshotLink;
  readonly #replays: readonly Replay[];
  readonly #writers = new Map<string, NbdClient>();
  readonly #buffer = Buffer.alloc(blockBytes);
  readonly #began = performance.now();
  readonly #totalBytes: number;
  #doneBytes = 0;
  #freeAt = 0;

  constructor(link: SnapshotLink, replays: readonly Replay[], mirrored: readonly Drive[]) {
    this.#link = link;
    this.#replays = replays;
    this.drives = mirrored.filter(({ id }) => replays.some(({ volume }) => volume.drive === id));
    const passes = replays.map(({ volume, names }) => (names.length + 1) * (this.#driveOf(volume)?.bytes ?? 0));
    this.#totalBytes = passes.reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Before the mirrors begin. */
  async sendSnapshots(): Promise<void> {
    const { control, signal } = this.#link;
    for (const { volume, names } of this.#replays)
      for (const name of names) {
        const drive = this.#driveOf(volume);
        if (drive !== undefined) await volume.readDisk(name, (disk) => this.#sendSnapshotDisk(drive, disk, name), signal);
        for (const [file, content] of await volume.readFirmware(name))
          for (let at = 0; at < content.length; at += seedPieceBytes)
            control.send({ t: "firmware", file, bytes: content.toString("base64", at, at + seedPieceBytes) });
        control.send({ t: "snapshot", volume: volume.id, name });
        await control.receive("taken");
      }
  }

  /**
   * Sends what the guest has written since the newest snapshot. QEMU exports the drives, and mirrors each new write before it answers the
   * guest, so a block that was once equal stays so. Resolves with the step for the pause, which sends the blocks that the guest kept changing.
   */
  async sendPresent(): Promise<() => Promise<void>> {
    const { runFolder, signal } = this.#link;
    const stepsInPause: (() => Promise<void>)[] = [];
    for (const drive of this.drives) {
      const disk = await NbdClient.open(join(runFolder, nbdSocket), drive.id, signal);
      const unequal = await this.#equalize(drive, disk);
      const repair = await this.#repairer(drive, disk);
      stepsInPause.push(async () => {
        for (let at = 0; at < unequal.length; at += 256) await repair(unequal.slice(at, at + 256));
      });
    }
    return async () => {
      this.#freeAt = -Infinity;
      for (const step of stepsInPause) await step();
    };
  }

  async #sendSnapshotDisk(drive: Drive, disk: NbdClient, name: string): Promise<void> {
    const [first] = await this.#equalize(drive, disk);
    if (first !== undefined)
      throw new Error(
        `snapshot ${name} differs on ${this.#link.peer}, at byte ${first.offset} of the disk ${drive.id}; check both nodes' disks and memory`,
      );
    await this.#writers.get(drive.id)?.flush();
  }

  /** Each block that was written is read back and compared again. Resolves with the blocks that never became equal. */
  async #equalize(drive: Drive, disk: NbdClient): Promise<readonly Block[]> {
    const { unequal } = await compareAll([drive], await this.#repairer(drive, disk));
    this.#doneBytes += drive.bytes;
    return unequal;
  }

  /** Compares blocks, and overwrites those of the target that differ. The digests are those from before that. */
  async #repairer(drive: Drive, disk: NbdClient): Promise<DigestBlocks> {
    const { control, offerDisk, signal } = this.#link;
    const writer = this.#writers.get(drive.id) ?? (await NbdClient.open(await offerDisk(), drive.id, signal));
    this.#writers.set(drive.id, writer);
    let reached = 0;
    return async (blocks) => {
      control.send({ t: "blocks", blocks });
      const theirs = (await control.receive("digests")).digests;
      const own: string[] = [];
      for (const [at, { offset, bytes }] of blocks.entries()) {
        const content = this.#buffer.subarray(0, bytes);
        await disk.read(content, offset);
        const digest = digestOf(content);
        own.push(digest);
        reached = Math.max(reached, offset);
        this.#report(this.#doneBytes + reached);
        if (digest === theirs[at]) continue;
        await (digest === "" ? writer.writeZeros(bytes, offset) : writer.write(content, offset).then(() => this.#pace(bytes)));
      }
      return { own, theirs };
    };
  }

  /** `#freeAt` is minus infinity in the guest's pause, where no cap holds. */
  async #pace(bytes: number): Promise<void> {
    const { bytesPerSecond, signal } = this.#link;
    if (bytesPerSecond === null || this.#freeAt < 0) return;
    this.#freeAt = Math.max(this.#freeAt, performance.now() - 100) + (1_000 * bytes) / bytesPerSecond;
    await sleep(Math.max(0, this.#freeAt - performance.now()), undefined, { signal });
  }

  #report(doneBytes: number): void {
    const totalBytes = this.#totalBytes;
    if (doneBytes >= totalBytes) return;
    const bytesPerSecond = Math.round(doneBytes / Math.max(1, (performance.now() - this.#began) / 1_000));
    this.#link.onProgress({
      stage: "disks",
      totalBytes,
      remainingBytes: totalBytes - doneBytes,
      bytesPerSecond,
      throttlePercent: 0,
    });
  }

  #driveOf = ({ drive }: SnapshotVolume): Drive | undefined => this.drives.find(({ id }) => id === drive);
}

/** The target's end of the connection `snapshots`. Its QEMU exports the drives. Rejects at a fault, and when the connection ends. */
export async function receiveSnapshots(
  control: Control,
  volumes: readonly SnapshotVolume[],
  runFolder: string,
  signal: AbortSignal,
): Promise<never> {
  const digest = digestOwnBlocks(runFolder, signal);
  let firmware = new Map<string, Buffer>();
  for (;;) {
    const message = await control.next();
    if (message.t === "blocks") {
      await volumes.find(({ drive }) => drive === message.blocks[0]?.drive)?.checkRoom();
      control.send({ t: "digests", digests: await digest(message.blocks) });
    } else if (message.t === "firmware") {
      const content = Buffer.concat([firmware.get(message.file) ?? Buffer.alloc(0), Buffer.from(message.bytes, "base64")]);
      if (content.length > firmwareBytesMax || firmware.size > 8) throw new Error("a snapshot's firmware is too large");
      firmware.set(message.file, content);
    } else if (message.t === "snapshot") {
      const volume = volumes.find(({ id }) => id === message.volume);
      if (volume === undefined) throw new Error(`${message.volume} is no volume of the machine`);
      await volume.take(message.name, firmware);
      firmware = new Map();
      control.send({ t: "taken" });
    }
  }
}
