/**
 * Keeps the log from growing for ever: a snapshot every so many entries or at the log's limit of size, then the log, history and digests
 * behind it go. An entry stays while it is among the newest or is young enough, unless the log is too large. While all entries are young
 * enough no snapshot is made, as long as the state can be rebuilt without a new one.
 */
import type { Index, LogView, SnapshotStore } from "@aether/raft/internal/types";
import type { ConsensusPort, EventStore, EventStoreOptions, LogRetention } from "../types.ts";
import type { StateDisk } from "./state-disk.ts";

export interface HorizonParts {
  readonly options: EventStoreOptions;
  readonly log: LogView;
  readonly disk: StateDisk;
  readonly snapshots: SnapshotStore;
  readonly applied: () => Index;
  /** The number of rows, which determines the cost of a snapshot. */
  readonly rows: () => number;
  readonly retention?: { readonly rules: LogRetention; readonly store: EventStore } | undefined;
}

/**
 * A snapshot writes every row. With at least this many entries per row between two snapshots, they add no more than about half of what the
 * log itself writes, however many rows there are.
 */
const entriesPerRow = 2;
/** A log at its limit is cut to this share of it, so that the next entry does not cause another snapshot. */
const shareAfterCut = 7 / 8;

export class Horizon {
  private readonly parts: HorizonParts;
  private port: ConsensusPort | null = null;
  private running: Promise<void> | null = null;
  private stopped = false;
  /** After consensus refused a snapshot or a compaction, the index from which to ask again. */
  private notBefore = 0;
  /** The applied index at which a snapshot was last found to be needless. */
  private skippedAt = 0;

  constructor(parts: HorizonParts) {
    this.parts = parts;
  }

  attach(port: ConsensusPort): void {
    this.port = port;
  }

  /** Entries were applied; starts a round when enough have gathered behind the newest snapshot. */
  advanced(): void {
    const { options, snapshots, applied, rows } = this.parts;
    if (this.running !== null || this.stopped || this.port === null || applied() < this.notBefore) return;
    const behind = applied() - Math.max(snapshots.latest()?.id.index ?? 0, this.skippedAt);
    const isSnapshotDue = behind >= options.snapshotEveryEntries && behind >= entriesPerRow * rows();
    if (!isSnapshotDue && this.firstWithinLimit() === null) return;
    this.running = this.round(this.port)
      .catch((error: Error) => options.onFatal(error))
      .finally(() => {
        this.running = null;
      });
  }

  stop(): void {
    this.stopped = true;
  }

  /** Resolves when no round is under way. */
  async idle(): Promise<void> {
    await this.running;
  }

  private async round(port: ConsensusPort): Promise<void> {
    const { options, log, disk, retention, applied } = this.parts;
    try {
      const oldestWanted = retention === undefined ? Infinity : await retention.rules.oldestWanted(retention.store);
      if (oldestWanted <= log.first() && this.firstWithinLimit() === null && this.canRebuildState()) {
        this.skippedAt = applied();
        return;
      }
      const snapshot = await port.snapshot();
      const covered = Math.min(snapshot.id.index, disk.durable.index);
      let upTo = Math.min(covered - options.keepEntries, oldestWanted - 1);
      const firstWithinLimit = this.firstWithinLimit();
      if (firstWithinLimit !== null) upTo = Math.max(upTo, Math.min(covered, firstWithinLimit - 1));
      if (upTo >= log.first() && !this.stopped) await port.compact(upTo);
      // Consensus keeps the entries that a member needs after the snapshot that it is being sent.
      if (firstWithinLimit !== null && upTo >= log.first()) this.postpone();
    } catch {
      // stopped, or busy with another snapshot: the log stays longer; a failing disk has ended the process elsewhere
      this.postpone();
      return;
    }
    if (!this.stopped) await disk.trim(log.first());
  }

  /** False when the snapshot on which a compacted log rests was found damaged. */
  private canRebuildState(): boolean {
    const { log, snapshots } = this.parts;
    return log.first() <= (snapshots.latest()?.id.index ?? 0) + 1;
  }

  private postpone(): void {
    const { options, applied } = this.parts;
    this.notBefore = applied() + Math.ceil(options.snapshotEveryEntries / 8);
  }

  /** Where a log that is too large has to begin. Null if it is not too large. */
  private firstWithinLimit(): Index | null {
    const { log, retention } = this.parts;
    const bytesMax = retention?.rules.bytesMax(retention.store);
    if (bytesMax === undefined || log.firstWithin === undefined || log.firstWithin(bytesMax) <= log.first()) return null;
    return log.firstWithin(shareAfterCut * bytesMax);
  }
}
