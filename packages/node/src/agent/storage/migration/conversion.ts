/**
 * What differs for one side of a migration from or to qcow2. Disks travel raw, so the side with the image works on a raw file beside it: the
 * source exports its image to that file, and the target imports the file into its image. The machine is stopped meanwhile,
 * except in a mirror, which needs no such file.
 */
import { join } from "node:path";
import { convertsInFolder, keepsImage, type MoveRole, type VolumeMove } from "@aether/core/internal/migration/volume/protocol";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { isFile, snapshotsFolder } from "../drivers/folder-content.ts";
import { exportImage, imageIn, importImage } from "../drivers/qcow2.ts";
import type { Move } from "./ports.ts";
import { removeFolder } from "../../workloads/runtime/remove-tree.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

export class Conversion {
  /** This side has the image, and the other a raw disk. */
  readonly isImage: boolean;
  /** Both sides' files lie in one folder, so each side may delete only its own. */
  readonly sharesFolder: boolean;
  readonly #migration: string;
  readonly #role: MoveRole;
  readonly #id: string;
  readonly #disks: DiskDriver;

  constructor(move: Move, role: MoveRole, volume: VolumeMove, disks: DiskDriver) {
    this.isImage = isImage((role === "source" ? volume.from : volume.to).driver) && !keepsImage(volume);
    this.sharesFolder = move.source.node === move.target.node && convertsInFolder(volume);
    this.#migration = move.id;
    this.#role = role;
    this.#id = volume.id;
    this.#disks = disks;
  }

  /** The path of the raw file. A source makes the file. */
  async openRaw(): Promise<string> {
    const raw = await this.#locateRaw();
    if (this.#role === "source" && !(await isFile(raw))) await exportImage(await this.#locate(), raw);
    return raw;
  }

  async writeImage(): Promise<void> {
    if (this.isImage) await importImage(await this.#locate(), await this.#locateRaw());
  }

  async dropRaw(): Promise<void> {
    if (!this.isImage) return;
    const raw = await this.#locateRaw();
    await removeFiles(raw, `${raw}.new`);
  }

  /** For the target, which must overwrite nothing. */
  hasOwnData = async (): Promise<boolean> =>
    this.sharesFolder ? isFile(imageIn(await this.#locate())) : this.#disks.has(this.#id);

  /** In a shared folder. */
  async deleteOwnData(): Promise<void> {
    const folder = await this.#locate();
    if (this.isImage) return removeFiles(imageIn(folder), `${imageIn(folder)}.new`);
    await removeFolder(snapshotsFolder(folder));
    await removeFiles(join(folder, "disk.raw"));
  }

  #locate = async (): Promise<string> => (await this.#disks.attachReader(this.#id)).path;
  #locateRaw = async (): Promise<string> => join(await this.#locate(), `migration-${this.#migration}.raw`);
}

const removeFiles = async (...files: readonly string[]): Promise<void> =>
  void (await runTool("rm", ["-f", "--", ...files], slow));
