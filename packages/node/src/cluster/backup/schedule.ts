/** When the leader backs up by itself. Times are monotonic milliseconds of the caller's. */
import type { BackupSettings } from "@aether/core/internal/config/backup-settings";

/** A change that is followed by others is backed up after so many debounces at the latest. */
export const debouncesMax = 10;

/** Why a backup is made. They are in the log and in commits' messages. */
export const causes = { changed: "changed", interval: "interval", again: "again after a failure" } as const;

export class BackupSchedule {
  readonly #settings: Pick<BackupSettings, "intervalMs" | "debounceMs">;
  #lastBackup: number;
  /** Of the changes since the last backup. */
  #firstChange: number | null = null;
  #lastChange = 0;

  /**
   * `ageMs`: of the last backup, whoever made it. A new leader cannot know when the changes since then began, and counts them from there:
   * otherwise leaders that follow each other quickly would never back up.
   */
  constructor(settings: Pick<BackupSettings, "intervalMs" | "debounceMs">, now: number, ageMs = 0) {
    this.#settings = settings;
    this.#lastBackup = now - ageMs;
    if (ageMs > 0) {
      this.#firstChange = now - ageMs;
      this.#lastChange = now;
    }
  }

  /** Something changed. */
  changed(now: number): void {
    this.#firstChange ??= now;
    this.#lastChange = now;
  }

  /** `dirty`: whether something is wanted that the newest commit does not say. */
  due(now: number, dirty: boolean): (typeof causes)["changed" | "interval"] | null {
    const { intervalMs, debounceMs } = this.#settings;
    if (now - this.#lastBackup >= intervalMs) return causes.interval;
    if (!dirty) {
      // Only observed state changed, and backups hold only desired state.
      this.#firstChange = null;
      return null;
    }
    if (this.#firstChange === null) this.changed(now);
    const first = this.#firstChange ?? now;
    return now - this.#lastChange >= debounceMs || now - first >= debouncesMax * debounceMs ? causes.changed : null;
  }

  /** The earliest time at which {@link due} may give a cause, unless more changes. */
  get nextAt(): number {
    const { intervalMs, debounceMs } = this.#settings;
    const first = this.#firstChange;
    const debounced = first === null ? Infinity : Math.min(this.#lastChange + debounceMs, first + debouncesMax * debounceMs);
    return Math.min(this.#lastBackup + intervalMs, debounced);
  }

  /** A backup of all that had changed at `began`. */
  done(now: number, began: number): void {
    this.#lastBackup = now;
    if (this.#lastChange <= began) this.#firstChange = null;
    else if (this.#firstChange !== null) this.#firstChange = began;
  }
}
