/** Volumes as logical volumes of the group, or thin pool, that AETHER_LVM names. A folder is an ext4 file system on one. */
import { mkdir, readFile, rmdir } from "node:fs/promises";
import { join } from "node:path";
import type { Disk, DiskDriver } from "../runtime.ts";
import { obstacleOf, runTool } from "../tool.ts";
import { checkType, wholeMiB } from "./shape.ts";

const lvm = (...words: readonly string[]) => runTool("lvm", words);
const slow = { timeout: 6 * 3_600_000 };

export class LvmDriver implements DiskDriver {
  readonly #group: string;
  readonly #pool: string | undefined;

  constructor(place = process.env["AETHER_LVM"] ?? "") {
    [this.#group = "", this.#pool] = place.split("/");
  }

  async probe(): Promise<string | null> {
    if (this.#group === "") return "AETHER_LVM names no volume group";
    return obstacleOf(this.#pool ? lvm("lvs", `${this.#group}/${this.#pool}`) : lvm("vgs", this.#group));
  }

  async has(id: string): Promise<boolean> {
    return this.#group !== "" && (await this.#volumes()).has(nameOf(id));
  }

  async attach(id: string, sizeBytes: number, prefer: Disk["type"]): Promise<Disk> {
    const [device, bytes] = [this.#device(nameOf(id)), wholeMiB(sizeBytes)];
    const found = (await this.#volumes()).get(nameOf(id));
    const type = found?.type ?? prefer;
    checkType(id, type, prefer);
    if (found === undefined) await this.#create(id, bytes, type);
    else await lvm("lvchange", "--activate", "y", device);
    if (found !== undefined && found.bytes < bytes) {
      await lvm("lvextend", "--size", `${bytes}b`, device);
      if (type === "device") await this.#erase(device, found.bytes);
    }
    if (type === "device") return { type, path: device };
    const point = this.#mountPoint(id);
    await mkdir(point, { recursive: true });
    if (!(await isMounted(point))) await runTool("mount", ["-t", "ext4", "-o", "nodev,nosuid", device, point]);
    if (found !== undefined) await runTool("resize2fs", [device], slow);
    // Databases refuse a folder that holds lost+found.
    await mkdir(join(point, "data"), { recursive: true });
    return { type, path: join(point, "data") };
  }

  async delete(id: string): Promise<void> {
    const point = this.#mountPoint(id);
    if (await isMounted(point)) await runTool("umount", [point]).then(() => rmdir(point));
    await this.#remove(nameOf(id), draftOf(id));
  }

  /** It gets its name when it is complete, so a volume with data is never formatted. */
  async #create(id: string, bytes: number, type: Disk["type"]): Promise<void> {
    const draft = draftOf(id);
    await this.#remove(draft);
    const size = this.#pool ? ["--thinpool", this.#pool, "--virtualsize"] : ["--size"];
    await lvm("lvcreate", "--yes", "--name", draft, "--addtag", type, ...size, `${bytes}b`, this.#group);
    if (type === "folder") await runTool("mkfs.ext4", ["-q", "-m", "0", this.#device(draft)], slow);
    else await this.#erase(this.#device(draft), 0);
    await lvm("lvrename", this.#group, draft, nameOf(id));
  }

  /** A machine must not read what a deleted volume has left. A thin pool zeroes its blocks itself. */
  async #erase(device: string, fromByte: number): Promise<void> {
    if (!this.#pool) await runTool("blkdiscard", ["--force", "--zeroout", "--offset", String(fromByte), device], slow);
  }

  async #remove(...names: readonly string[]): Promise<void> {
    const volumes = await this.#volumes();
    for (const name of names) if (volumes.has(name)) await lvm("lvremove", "--yes", this.#device(name));
  }

  async #volumes(): Promise<ReadonlyMap<string, { readonly bytes: number; readonly type: Disk["type"] }>> {
    if (this.#group === "") throw new Error("AETHER_LVM names no volume group; set it again, and restart the agent");
    const table = await lvm("lvs", "--noheadings", "--units", "b", "--options", "lv_name,lv_size,lv_tags", this.#group);
    return new Map(
      [...table.matchAll(/(\S+) +(\d+)B *(\S*)/g)].map(([, name = "", bytes, tags = ""]) => [
        name,
        { bytes: Number(bytes), type: tags.split(",").includes("folder") ? "folder" : "device" },
      ]),
    );
  }

  #device = (name: string): string => `/dev/${this.#group}/${name}`;
  #mountPoint = (id: string): string => `/run/aether-lvm/${this.#group}/${id}`;
}

const nameOf = (id: string): string => `aether.${id}`;
const draftOf = (id: string): string => `aether_${id}`;
const isMounted = async (point: string): Promise<boolean> => (await readFile("/proc/mounts", "utf8")).includes(` ${point} `);
