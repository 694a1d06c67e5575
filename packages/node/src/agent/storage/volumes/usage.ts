/**
 * The usage of the node's volumes, for the agent's report (docs/internals/storage/volumes.md#usage). It walks no folder of its own, but takes
 * the figures that the node has for its bids. Each change of the report is an entry in the log, so a figure changes only when that matters.
 */
import { statfs } from "node:fs/promises";
import type { Report } from "@aether/core/internal/cluster/agent/events";
import { fullnessOf, usagesMax } from "@aether/core/internal/storage/volume/fullness";
import { isHeldBy, type VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import type { AgentClock } from "../../ports.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";

export interface UsagePorts {
  readonly node: string;
  readonly clock: Pick<AgentClock, "now">;
  readonly volumes: () => ReadonlyMap<string, VolumeOrder>;
  readonly tasks: () => readonly Task[];
  /** The last measurement of a folder, an image or a ZFS dataset. */
  readonly measuredBytes: (id: string, order: VolumeOrder) => number | undefined;
  readonly onChange: () => void;
}

interface Figure {
  readonly usedBytes: number;
  readonly reportedAt: number;
}

/** A change of less than this is reported only if it changes the volume's fullness. */
const changeMin = { share: 0.05, bytes: 64 * 1024 };
/** How long a figure stands before it follows a large fall, or a small change. A large rise is reported at once. */
const holdMs = { fall: 60_000, drift: 300_000 };

export class VolumeUsage {
  readonly #ports: UsagePorts;
  readonly #figures = new Map<string, Figure>();
  #report: NonNullable<Report["volumeUsage"]> = [];

  constructor(ports: UsagePorts) {
    this.#ports = ports;
  }

  /** In the order of the ids. A node with too many volumes reports the fullest. */
  get report(): NonNullable<Report["volumeUsage"]> {
    return this.#report;
  }

  /** A volume that cannot be measured now, such as one that is not mounted, keeps its figure. */
  async update(): Promise<void> {
    const { node, clock, volumes, measuredBytes } = this.#ports;
    const held = new Map([...volumes()].filter(([, order]) => order.wanted === "kept" && isHeldBy(order, node)));
    const mounts = this.#listMounts();
    const gone = [...this.#figures.keys()].filter((id) => !held.has(id));
    for (const id of gone) this.#figures.delete(id);
    let hasChanged = gone.length > 0;
    for (const [id, order] of held) {
      const hasOwnFileSystem = order.driver === "lvm" || order.driver === "drbd";
      const usedBytes = hasOwnFileSystem ? await measureMount(mounts.get(id), order.sizeBytes) : measuredBytes(id, order);
      if (usedBytes === undefined || !isDue(this.#figures.get(id), usedBytes, order.sizeBytes, clock.now())) continue;
      this.#figures.set(id, { usedBytes, reportedAt: clock.now() });
      hasChanged = true;
    }
    if (!hasChanged) return;
    const usages = Array.from(this.#figures, ([volume, { usedBytes }]) => ({ volume, usedBytes }));
    const shareOf = ({ volume, usedBytes }: (typeof usages)[number]): number => usedBytes / (held.get(volume)?.sizeBytes ?? 1);
    const fullest = usages.toSorted((a, b) => shareOf(b) - shareOf(a)).slice(0, usagesMax);
    this.#report = fullest.toSorted((a, b) => (a.volume < b.volume ? -1 : 1));
    this.#ports.onChange();
  }

  /** The folders that tasks have, by volume. */
  #listMounts(): ReadonlyMap<string, string> {
    const mounts = new Map<string, string>();
    for (const { workload, slot, template, volumes } of this.#ports.tasks())
      for (const entry of template.volumes) {
        const disk = volumes[entry.name];
        if (disk?.type === "folder") mounts.set(volumeIdOf(workload, slot, entry), disk.path);
      }
    return mounts;
  }
}

/** All that cannot be written counts as used, also the file system's own tables. So the volume is full when its figure says so. */
async function measureMount(path: string | undefined, sizeBytes: number): Promise<number | undefined> {
  const found = path === undefined ? undefined : await statfs(path).catch(() => undefined);
  // A file system that is larger than the volume is the node's own: the volume has just been unmounted.
  if (found === undefined || found.blocks * found.bsize > 2 * sizeBytes) return undefined;
  return Math.max(0, sizeBytes - found.bavail * found.bsize);
}

function isDue(figure: Figure | undefined, usedBytes: number, sizeBytes: number, now: number): boolean {
  if (figure === undefined) return true;
  const before = figure.usedBytes;
  const changesFullness = fullnessOf(usedBytes, sizeBytes) !== fullnessOf(before, sizeBytes);
  if (!changesFullness && Math.abs(usedBytes - before) < Math.max(changeMin.bytes, changeMin.share * before)) return false;
  const isLarge = changesFullness || usedBytes > 2 * before || usedBytes < before / 2;
  if (isLarge && usedBytes > before) return true;
  return now - figure.reportedAt >= (isLarge ? holdMs.fall : holdMs.drift);
}
