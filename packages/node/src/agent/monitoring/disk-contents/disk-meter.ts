/** Measures what a member or an agent keeps on its disks. A walk of large volumes outlasts a request, so callers ask until it has ended. */
import { stat, statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { sumParts, type ContentKind } from "@aether/core/internal/monitoring/disk-contents/protocol";
import type { DiskContents, Measurement, Part } from "@aether/core/internal/monitoring/disk-contents/routes";
import { measureFolders } from "../../workloads/bid/meter.ts";
import { isMountPoint } from "@aether/system/internal/mounts";

/** A file or a folder. It is walked unless its `bytes` are given. */
export interface Content {
  readonly kind: ContentKind;
  readonly name?: string;
  readonly path: string;
  readonly bytes?: number;
}

export interface Listing {
  readonly contents: readonly Content[];
  /** Those that need no walk. */
  readonly disks?: readonly DiskContents[];
  readonly faults: readonly string[];
}

const answerMs = 2_000;
const keptMsMin = 3_000;
const measuring: Measurement = { isMeasuring: true, disks: [], faults: [] };

export const failedMeasurement = (fault: string): Measurement => ({ isMeasuring: false, disks: [], faults: [fault] });

export class DiskMeter {
  readonly #list: () => Promise<Listing>;
  #latest: Promise<Measurement> | undefined;

  constructor(list: () => Promise<Listing>) {
    this.#list = list;
  }

  read(): Promise<Measurement> {
    this.#latest ??= this.#measure();
    return Promise.race([this.#latest, sleep(answerMs, measuring, { ref: false })]);
  }

  /** A result is kept for as long as it took, so that readers cannot keep the disk busy. */
  async #measure(): Promise<Measurement> {
    const began = performance.now();
    try {
      return await measureContents(await this.#list());
    } catch (error) {
      return failedMeasurement(errorText(error));
    } finally {
      setTimeout(() => (this.#latest = undefined), Math.max(keptMsMin, performance.now() - began)).unref();
    }
  }
}

async function measureContents({ contents, faults, disks: measured = [] }: Listing): Promise<Measurement> {
  const sizes = await measureFolders(contents.flatMap(({ path, bytes }) => (bytes === undefined ? path : [])));
  const byDevice = new Map<number, { readonly path: string; readonly parts: Part[] }>();
  const unmeasured: string[] = [];
  for (const content of contents) {
    const place = await locate(content.path).catch(() => undefined);
    if (place === undefined) continue;
    const bytes = content.bytes ?? sizes.get(content.path);
    if (bytes === undefined) unmeasured.push(content.path);
    const disk = byDevice.get(place.device) ?? { path: place.folder, parts: [] };
    disk.parts.push({ ...content, bytes: bytes ?? 0 });
    byDevice.set(place.device, disk);
  }
  const disks = [...measured];
  for (const [device, { path, parts }] of byDevice) {
    const { blocks, bfree, bavail, bsize } = await statfs(path);
    const space = { totalBytes: blocks * bsize, usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize };
    disks.push({ device: String(device), path, ...space, parts: sumParts(parts) });
  }
  const gaps =
    unmeasured.length === 0 ? [] : [`du gave no size for ${unmeasured.length} of its folders, such as ${unmeasured[0]}`];
  return { isMeasuring: false, disks, faults: [...faults, ...gaps] };
}

/** On an overlay only folders have the device of the file system. A folder is named itself only if it is a mount point. */
async function locate(path: string): Promise<{ readonly device: number; readonly folder: string }> {
  const own = await stat(path);
  const parent = await stat(dirname(path));
  // A subvolume of btrfs has a device of its own too.
  if (own.isDirectory() && own.dev !== parent.dev && (await isMountPoint(path))) return { device: own.dev, folder: path };
  return { device: parent.dev, folder: dirname(path) };
}
