/**
 * What a restore has kept is a snapshot on the primary. When another copy becomes the primary, the cluster forgets this node's snapshots,
 * and no job would ever remove it. It would take room for ever, and slow each replicated write.
 */
import { replacedKeptMs } from "@aether/core/internal/kernel/retention";
import { keptSnapshotPattern } from "@aether/core/internal/storage/job/limits";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import type { VolumeContent } from "../drivers/content.ts";

type Snapshots = Pick<VolumeContent, "listSnapshots" | "deleteSnapshot">;

export const sweepEveryMs = 3_600_000;

export class StrandedData {
  readonly #node: string;
  readonly #snapshots: Snapshots;
  /** A volume stays in it when its primary comes back, since the cluster does not remember the snapshots then. */
  readonly #volumes = new Set<string>();

  constructor(node: string, snapshots: Snapshots) {
    this.#node = node;
    this.#snapshots = snapshots;
  }

  /** Call it for each volume of a settled view. */
  note(id: string, { drbd, holders }: Pick<VolumeOrder, "drbd" | "holders">): void {
    if (drbd !== undefined && holders !== undefined && holders.primary !== this.#node) this.#volumes.add(id);
  }

  /** Deletes the kept data whose day is over. One volume's failure does not hold up the others. */
  async sweep(now: number, onFailure: (id: string, error: unknown) => void): Promise<void> {
    for (const id of this.#volumes) await this.#sweepVolume(id, now).catch((error: unknown) => onFailure(id, error));
  }

  async #sweepVolume(id: string, now: number): Promise<void> {
    const kept = (await this.#snapshots.listSnapshots(id)).filter(({ name }) => keptSnapshotPattern.test(name));
    if (kept.length === 0) this.#volumes.delete(id);
    for (const { name, at } of kept) if (at + replacedKeptMs <= now) await this.#snapshots.deleteSnapshot(id, name);
  }
}
