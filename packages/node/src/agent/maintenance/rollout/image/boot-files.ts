/**
 * The two unified kernel images (UKIs) on the EFI system partition (ESP): the default, which lies at the firmware's fallback path, and that
 * of a trial. A UKI is one file with a kernel, its initramfs and its command line. That line names the generation, which is the build of the
 * system to boot.
 */
import { existsSync } from "node:fs";
import { open, readFile, rename, rm, stat, statfs, writeFile, type FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ifMissing, listFolder, syncFolder } from "@aether/system/internal/durable-file";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { BootVariables } from "../../../../host/boot/efi-variables.ts";
import { entryNames, espFiles } from "../../../../host/boot/esp.ts";
import { findParameters, parametersText, type BootParameters, type FoundParameters } from "../../../../host/boot/generations.ts";
import type { Host, Volume } from "../../../../host/boot/host.ts";

/** How much of a UKI is searched for the command line. It follows the EFI stub, before the initramfs and the kernel. */
const headBytes = 1 << 20;

export const fsckPath = "/usr/sbin/fsck.fat";

const repairScript = embed(import.meta.url, "./repair-boot-partition.sh");

export const parametersIn = (uki: Buffer): FoundParameters | null => findParameters(uki.toString("latin1", 0, headBytes));

export class BootFiles {
  readonly #host: Host;
  readonly #esp: Volume & { readonly sectorBytes: number };
  readonly #spareFsck: string;
  readonly #queue = new OneAtATime();
  /** The default's generation, cached so that the partition need not be mounted again. */
  #default: string | undefined;

  /** `spareFsck`: for a system that has no fsck.fat. */
  constructor(host: Host, esp: Volume & { readonly sectorBytes: number }, spareFsck: string) {
    this.#host = host;
    this.#esp = esp;
    this.#spareFsck = spareFsck;
  }

  /** The generation that a power cut would bring. */
  async defaultGeneration(): Promise<string> {
    return (
      this.#default ??
      this.#mounted("ro", async (folder) => (this.#default = (await readParameters(join(folder, espFiles.fallback))).generation))
    );
  }

  readDefault = (): Promise<Buffer> => this.#mounted("ro", (folder) => readFile(join(folder, espFiles.fallback)));

  /** The room for a trial's UKI. It includes the size of an earlier trial's file, which would be replaced, and what a repair frees. */
  freeBytes = (): Promise<number> =>
    this.#mounted("rw", async (folder) => {
      const { bavail, bsize } = await statfs(folder);
      return bavail * bsize + (await stat(join(folder, espFiles.trial)).catch(ifMissing({ size: 0 }))).size;
    });

  /** Makes the next boot, and no other, start this UKI. One without `hasTrials` is the installed system's own, and is written unchanged. */
  async arm(uki: Buffer, parameters: BootParameters): Promise<void> {
    const found = parametersIn(uki);
    if (found === null) throw new Error("the system's boot file has no command line of Aether's");
    if (found.hasTrials) uki.write(parametersText(parameters), found.at, "latin1");
    await this.#mounted("rw", (folder) => writeFile(join(folder, espFiles.trial), uki, { flush: true }));
    const variables = new BootVariables(this.#host.root);
    const save = (description: string, file: string) => variables.save({ ...this.#esp, description, file });
    const system = await save(entryNames.system, espFiles.fallback);
    const trial = await save(entryNames.trial, espFiles.trial);
    // Some firmware drops a BootNext that is not in BootOrder. Listed after the system's entry, the trial never starts by itself.
    await variables.putLast(trial, system);
    await variables.bootNext(trial);
  }

  /** Takes back a trial by deleting its file. BootNext may stay: firmware that is told to start a missing file goes on with its boot order. */
  disarm = (): Promise<void> => this.#mounted("rw", (folder) => rm(join(folder, espFiles.trial), { force: true }));

  /**
   * Takes the watchdog off the trial's command line, and renames the trial to the default. The rename is the commit. `bytes` is the size
   * that the trial's file must have.
   */
  commit = (generation: string, bytes: number): Promise<void> =>
    this.#mounted("rw", async (folder) => {
      const trial = join(folder, espFiles.trial);
      const fallback = join(folder, espFiles.fallback);
      const found = existsSync(trial) ? await readParameters(trial) : null;
      // A repair cuts a file whose clusters are wrong.
      if (found?.generation !== generation || (await stat(trial)).size !== bytes)
        throw new Error("the EFI system partition no longer holds the trial's boot file");
      this.#default = undefined;
      // While the old file is open, FAT keeps its clusters. So they are freed only after the folder's new entry is on the disk.
      await withFile(fallback, "r", () =>
        withFile(trial, "r+", async (file) => {
          if (found.hasTrials) await file.write(parametersText({ ...found, trialSeconds: 0 }), found.at, "latin1");
          await file.sync();
          await rename(trial, fallback);
          await file.sync();
          await syncFolder(dirname(fallback));
        }),
      );
      this.#default = generation;
    });

  /** Runs `work` with the partition mounted, one call at a time: a file system cannot be mounted read-only and writable at once. */
  #mounted<T>(mode: "ro" | "rw", work: (folder: string) => Promise<T>): Promise<T> {
    return this.#queue.run(() => (mode === "ro" ? this.#host.mounted(this.#esp, "vfat", mode, work) : this.#repaired(work)));
  }

  /**
   * Repairs the partition, and then mounts it writable for `work`. FAT has no journal: after a power cut in a write it has lost clusters, or
   * a file whose clusters count as free.
   */
  async #repaired<T>(work: (folder: string) => Promise<T>): Promise<T> {
    const programs = [join(this.#host.root, fsckPath), this.#spareFsck];
    await this.#host
      .withDevice(this.#esp, (device) => this.#host.run(["sh", "-c", repairScript, "sh", device, ...programs]))
      .catch((cause: unknown) => {
        throw new Error(`the EFI system partition cannot be repaired (${errorText(cause)}); reinstall the machine`, { cause });
      });
    return this.#host.mounted(this.#esp, "vfat", "rw", async (folder) => {
      // fsck.fat makes files of lost clusters.
      for (const name of await listFolder(folder)) if (/^FSCK\d{4}\.REC$/i.test(name)) await rm(join(folder, name));
      return work(folder);
    });
  }
}

async function readParameters(path: string): Promise<FoundParameters> {
  const { buffer } = await withFile(path, "r", (file) => file.read(Buffer.alloc(headBytes), 0, headBytes, 0));
  const found = parametersIn(buffer);
  if (found === null) throw new Error("the EFI system partition has a boot loader that is not Aether's; reinstall the machine");
  return found;
}

async function withFile<T>(path: string, flags: string, work: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await open(path, flags);
  try {
    return await work(file);
  } finally {
    await file.close();
  }
}
