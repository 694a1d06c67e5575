/**
 * Shows the disks of a running machine as they were at one moment, while the guest writes on. QEMU calls that image fleecing ("Live Block
 * Device Operations" in its manual): a backup job with `sync=none` saves each block in an overlay before the guest overwrites it, and the
 * overlay has the disk as its backing file. The overlays are exported by NBD.
 */
import { join } from "node:path";
import { runTool } from "../tool.ts";
import { bitmapName, chunkBytes, isBackupBitmap, type Span } from "./backup-bitmaps.ts";
import { backupJobs } from "./copy-source.ts";
import { ask, endBlockJob, endDiskCopy, listBackupSources, listJobs, tuning } from "./disk-copy.ts";
import { lendToEngine, makeEngineSocket } from "./engine-user.ts";
import type { Drive } from "./monitor.ts";

/** A disk as an NBD server shows it. */
export interface DiskExport {
  readonly socket: string;
  readonly name: string;
  /** The bitmap of the export that marks its changes. Undefined: they are not known. */
  readonly bitmap: string | undefined;
}

export interface NamedDrive {
  /** Of the volume. */
  readonly name: string;
  readonly drive: string;
}

interface Overlay {
  readonly name: string;
  /** Of the block node, its job and its export. */
  readonly id: string;
  readonly source: Drive;
  /** The source's bitmap that has the changes. */
  readonly changes: string | undefined;
}

const prefix = backupJobs.frozenPrefix;
const socket = "backup-disks";
/** A copy of the source's bitmap at the moment. It lies in the overlay, and so ends with it. */
const changesBitmap = "changes";

export class FrozenDisks {
  readonly #runFolder: string;
  readonly #moment: string;
  readonly #overlays: readonly Overlay[];

  /** Does all that can be done before the moment. The overlays are made in `folder`. Call {@link endFrozenDisks} afterwards, also after a failure. */
  static async prepare(runFolder: string, disks: readonly NamedDrive[], folder: string, span: Span): Promise<FrozenDisks> {
    await endFrozenDisks(runFolder);
    const drives = await listBackupSources(runFolder);
    const overlays: Overlay[] = [];
    for (const [at, { name, drive }] of disks.entries()) {
      const source = drives.find(({ id }) => id === drive);
      if (source === undefined) throw new Error(`the machine has no drive for the volume ${name} yet; try again`);
      const id = `${prefix}${at}`;
      const changes = await keepOnlyBitmap(runFolder, source, span.since && bitmapName(span.since, name));
      await addOverlay(runFolder, id, source, join(folder, `${id}.qcow2`));
      overlays.push({ name, id, source, changes });
    }
    // A replica's copy may have begun before the first overlay was there. None begins from now until the moment.
    await endDiskCopy(runFolder);
    return new FrozenDisks(runFolder, span.until, overlays);
  }

  private constructor(runFolder: string, moment: string, overlays: readonly Overlay[]) {
    this.#runFolder = runFolder;
    this.#moment = moment;
    this.#overlays = overlays;
  }

  /** This is the moment. One transaction begins the next bitmaps, copies the former ones, and starts the jobs. */
  async freeze(): Promise<void> {
    const actions = this.#overlays.flatMap(({ name, id, source: { node, format }, changes }) => {
      const next = { node, name: bitmapName(this.#moment, name), granularity: chunkBytes, persistent: format === "qcow2" };
      const copy = [
        { type: "block-dirty-bitmap-add", data: { node: id, name: changesBitmap, granularity: chunkBytes, disabled: true } },
        { type: "block-dirty-bitmap-merge", data: { node: id, target: changesBitmap, bitmaps: [{ node, name: changes }] } },
      ];
      const backup = { "job-id": id, device: node, target: id, sync: "none", "auto-dismiss": false, ...tuning };
      return [
        { type: "block-dirty-bitmap-add", data: next },
        ...(changes === undefined ? [] : copy),
        { type: "blockdev-backup", data: backup },
      ];
    });
    await ask(this.#runFolder, "transaction", { actions });
  }

  /** By the names of the volumes. */
  async export(): Promise<ReadonlyMap<string, DiskExport>> {
    const runFolder = this.#runFolder;
    const exports = new Map<string, DiskExport>();
    if (this.#overlays.length === 0) return exports;
    await makeEngineSocket(runFolder, socket, (path) =>
      ask(runFolder, "nbd-server-start", { addr: { type: "unix", data: { path } } }),
    );
    for (const { name, id, changes } of this.#overlays) {
      const bitmap = changes && changesBitmap;
      await ask(runFolder, "block-export-add", {
        type: "nbd",
        id,
        "node-name": id,
        name: id,
        ...(bitmap && { bitmaps: [bitmap] }),
      });
      exports.set(name, { socket: join(runFolder, socket), name: id, bitmap });
    }
    return exports;
  }

  /** Call it after the last read. Without its job an overlay shows the guest's later writes, and no read would fail. */
  async verify(): Promise<void> {
    const jobs = await listJobs(this.#runFolder);
    for (const { id, name } of this.#overlays) {
      const job = jobs.find((each) => each.id === id);
      if (job?.status !== "running" && job?.status !== "paused")
        throw new Error(`QEMU has not kept the disk ${name} as of one moment: ${job?.error ?? "its job was ended"}; try again`);
    }
  }
}

/** Ends the exports, jobs and overlays, also those of an earlier agent. The bitmaps stay. */
export async function endFrozenDisks(runFolder: string): Promise<void> {
  const nodes = await ask<readonly { readonly "node-name": string }[]>(runFolder, "query-named-block-nodes", { flat: true });
  const ours = nodes.map((node) => node["node-name"]).filter((name) => name.startsWith(prefix));
  // QEMU refuses this if the server has not been started. Without an overlay, a server would be a migration's.
  if (ours.length > 0) await ask(runFolder, "nbd-server-stop").catch(() => undefined);
  for (const name of ours) await endBlockJob(runFolder, name);
}

/** Resolves with the name if the drive has that bitmap, and it has marked every write. */
async function keepOnlyBitmap(
  runFolder: string,
  { node, bitmaps }: Drive,
  wanted: string | undefined,
): Promise<string | undefined> {
  const ours = bitmaps.filter(({ name }) => isBackupBitmap(name));
  const kept = ours.find(({ name, recording, inconsistent }) => name === wanted && recording === true && inconsistent !== true);
  for (const { name } of ours) if (name !== kept?.name) await ask(runFolder, "block-dirty-bitmap-remove", { node, name });
  return kept?.name;
}

async function addOverlay(runFolder: string, id: string, source: Drive, file: string): Promise<void> {
  await runTool("qemu-img", ["create", "-q", "-f", "qcow2", "--", file, String(source.bytes)]);
  // QEMU would hold the guest while it syncs the overlay, which no crash has to survive. Its cache counts against the machine's memory.
  const cache = { "no-flush": true };
  const overlay = { driver: "qcow2", "node-name": id, backing: source.node, cache, "l2-cache-size": 2 ** 20 };
  await lendToEngine(runFolder, file, (filename) =>
    ask(runFolder, "blockdev-add", { ...overlay, file: { driver: "file", filename, cache } }),
  );
}
