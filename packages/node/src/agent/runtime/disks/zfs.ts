/** Volumes as children of the dataset that AETHER_ZFS names: file systems with a quota, or sparse zvols for machines. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Disk, DiskDriver } from "../runtime.ts";
import { obstacleOf, runTool, tolerate } from "../tool.ts";
import { checkType, wholeMiB } from "./shape.ts";

const zfs = (...words: readonly string[]) => runTool("zfs", words);
const get = (property: string, dataset: string) => zfs("get", "-H", "-p", "-o", "value", property, dataset);

export class ZfsDriver implements DiskDriver {
  readonly #parent: string;
  readonly #devices: string;

  constructor(parent = process.env["AETHER_ZFS"] ?? "", devices = "/dev/zvol") {
    this.#parent = parent;
    this.#devices = devices;
  }

  probe(): Promise<string | null> {
    return obstacleOf(this.#children().then(() => mountPoint(this.#parent)));
  }

  async has(id: string): Promise<boolean> {
    return this.#parent !== "" && (await this.#children()).includes(`${this.#parent}/${id}`);
  }

  async attach(id: string, sizeBytes: number, prefer: Disk["type"]): Promise<Disk> {
    const [dataset, bytes] = [`${this.#parent}/${id}`, wholeMiB(sizeBytes)];
    if (!(await this.#children()).includes(dataset))
      await zfs("create", ...(prefer === "device" ? ["-s", "-V", String(bytes)] : ["-o", `refquota=${bytes}`]), dataset);
    const type = (await get("type", dataset)) === "volume" ? "device" : "folder";
    checkType(id, type, prefer);
    const size = type === "device" ? "volsize" : "refquota";
    if (Number(await get(size, dataset)) < bytes) await zfs("set", `${size}=${bytes}`, dataset);
    if (type === "device") return { type, path: await appeared(`${this.#devices}/${dataset}`) };
    if ((await get("mounted", dataset)) !== "yes") await zfs("mount", dataset);
    return { type, path: await mountPoint(dataset) };
  }

  /** With its snapshots. ZFS refuses while one of them has a clone. */
  async delete(id: string): Promise<void> {
    const dataset = `${this.#parent}/${id}`;
    if (!(await this.#children()).includes(dataset)) return;
    const destroy = () => zfs("destroy", "-r", dataset);
    // It stays busy for a moment after its last user has gone.
    for (let tries = 0; tries < 20; tries += 1) {
      if ((await destroy().catch(tolerate(/is busy/))) !== null) return;
      await sleep(500);
    }
    await destroy();
  }

  /** Fails while the pool is not imported, so that its volumes do not count as deleted. */
  async #children(): Promise<readonly string[]> {
    if (this.#parent === "") throw new Error("AETHER_ZFS names no dataset");
    return (await zfs("list", "-H", "-o", "name", "-t", "filesystem,volume", "-r", this.#parent)).split("\n");
  }
}

async function mountPoint(dataset: string): Promise<string> {
  const path = await get("mountpoint", dataset);
  if (path.startsWith("/")) return path;
  throw new Error(`${dataset} has no mount point; run \`zfs set mountpoint=/srv/aether ${dataset}\``);
}

/** udev makes the link after `zfs create` has returned. */
async function appeared(path: string): Promise<string> {
  for (let tries = 0; tries < 300; tries += 1) {
    if (existsSync(path)) return path;
    await sleep(100);
  }
  throw new Error(`${path} did not appear within 30 s; check that udev runs and has the rules of ZFS`);
}
