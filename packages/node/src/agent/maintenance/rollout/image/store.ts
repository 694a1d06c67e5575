/**
 * A generation is one version of the host's system image: a folder on the root partition, named by the first 16 hex digits of its digest.
 * Its changes go to an overlay's folder `upper`. Its record is written last and removed first, so it marks a whole generation. The installed
 * generation is the root partition itself, so it needs no record and is never removed. To arm a generation is to set it up for a trial boot.
 */
import { mkdir, rm, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import type { SystemName } from "@aether/core/internal/maintenance/rollout/protocol";
import { listFolder, readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { generationFiles, generationsFolder, installedGeneration, partitionMount } from "../../../../host/boot/generations.ts";
import type { Installation } from "./installation.ts";

export interface GenerationRecord extends SystemName {
  /** From its manifest. A stored system may lack it. */
  readonly builtAt?: string;
  /** The generation that ran when this one was last armed: once this one is confirmed, the previous one. */
  readonly from?: string;
}

export class GenerationStore {
  /** Where the root partition is mounted. */
  readonly partition: string;
  readonly #installed: string;
  readonly #installedBuiltAt: string | undefined;

  constructor(root: string, { system, booted, builtAt }: Installation) {
    this.partition = booted.generation === installedGeneration ? root : join(root, partitionMount);
    this.#installed = system;
    this.#installedBuiltAt = builtAt;
  }

  generationOf(id: string): string {
    if (id === "installed" || id === this.#installed) return installedGeneration;
    const generation = /^sha256:([0-9a-f]{16})[0-9a-f]{48}$/.exec(id)?.[1];
    if (generation === undefined) throw new Error(`${JSON.stringify(id)} is not the digest of an image`);
    return generation;
  }

  folder = (generation: string): string => join(this.partition, generationsFolder, generation);
  path = (generation: string, file: keyof typeof generationFiles): string => join(this.folder(generation), generationFiles[file]);

  /** Where the generation's changes are written. */
  writable = (generation: string): string =>
    generation === installedGeneration ? this.partition : this.path(generation, "upper");

  /** Null unless the generation is whole. */
  async read(generation: string): Promise<GenerationRecord | null> {
    const text = await readIfThere(this.path(generation, "record"));
    if (text !== null) return JSON.parse(text) as GenerationRecord;
    return generation === installedGeneration
      ? {
          id: this.#installed,
          label: `as installed (${this.#installed.slice(7, 19)})`,
          ...(this.#installedBuiltAt && { builtAt: this.#installedBuiltAt }),
        }
      : null;
  }

  write = (generation: string, record: GenerationRecord): Promise<void> =>
    writeDurably(this.path(generation, "record"), `${JSON.stringify(record)}\n`);

  /** Only root may look inside: an upper folder has the host's keys. */
  async make(generation: string): Promise<void> {
    await mkdir(this.folder(generation), { recursive: true, mode: 0o700 });
  }

  /** The installed generation always stays. */
  async removeOthers(kept: readonly string[]): Promise<void> {
    for (const generation of await this.#others(kept)) {
      // The record goes first, so that a part of a generation is never taken for all of it.
      await rm(this.path(generation, "record"), { force: true });
      await rm(this.folder(generation), { recursive: true });
    }
  }

  /** What is free, and what the files of the other generations take. */
  async roomBeside(kept: readonly string[]): Promise<number> {
    const { bavail, bsize } = await statfs(this.partition);
    let bytes = bavail * bsize;
    for (const generation of await this.#others(kept))
      for (const name of await listFolder(this.folder(generation)))
        bytes += (await stat(join(this.folder(generation), name))).blocks * 512;
    return bytes;
  }

  async #others(kept: readonly string[]): Promise<readonly string[]> {
    const names = await listFolder(join(this.partition, generationsFolder));
    return names.filter((name) => /^[0-9a-f]{16}$/.test(name) && name !== installedGeneration && !kept.includes(name));
  }
}
