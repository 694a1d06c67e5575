/**
 * Hashes the packs of a member's repository once a day. Backups read little of what is already there, so damage would otherwise show only
 * at a restore. The member reports the result as the finding `backup-damaged`.
 */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { Repository } from "@aether/store/internal/git/repository";
import { Steps } from "@aether/store/internal/git/steps";
import { orMissing } from "@aether/store/internal/log/folder";
import { ownPace } from "@aether/store/internal/pace";
import { packsFolder } from "./repository-home.ts";

export interface Damage {
  readonly dir: string;
  readonly why: string;
}

interface Parts {
  readonly dir: string;
  readonly signal: AbortSignal;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

/** A member has more urgent things to read at its start. */
const firstCheckMs = 30_000;
const checkMs = 86_400_000;
/** After a check that has found no repository, or whose packs were merged meanwhile. */
const retryMs = 600_000;
/** How often a damaged repository is asked whether its files have changed. */
const repairPollMs = 5_000;

export class DamageCheck {
  damage: Damage | undefined;
  readonly #parts: Parts;
  #dueAt: number;
  /** The change time of the packs' folder at the last check. */
  #checkedChange: number | undefined;
  #wakeIn: (ms: number) => void = () => undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#dueAt = parts.now() + firstCheckMs;
  }

  /** For a reader that has met damage. */
  request(): void {
    this.#dueAt = this.#parts.now();
    this.#wakeIn(0);
  }

  async pass(wakeIn: (ms: number) => void): Promise<void> {
    const { now } = this.#parts;
    this.#wakeIn = wakeIn;
    const mayBeRepaired = this.damage !== undefined && (await this.#readChangeTime()) !== this.#checkedChange;
    if (mayBeRepaired || now() >= this.#dueAt) await this.#check();
    wakeIn(this.damage === undefined ? Math.max(0, this.#dueAt - now()) : repairPollMs);
  }

  async #check(): Promise<void> {
    const { dir, signal, now } = this.#parts;
    this.#dueAt = now() + checkMs;
    this.#checkedChange = await this.#readChangeTime();
    try {
      // The member's open repository has its indexes in memory, and would not see their damage.
      const repository = await Repository.open(dir).catch(orMissing);
      const broken = await repository?.brokenPacks(new Steps(ownPace(), signal)).catch(orMissing);
      if (broken === undefined) this.#dueAt = now() + retryMs;
      const [first] = broken ?? [];
      this.damage = first && { dir, why: `${first.name}: ${first.why}` };
    } catch (error) {
      this.#dueAt = now() + retryMs;
      // Other errors, such as a lack of permissions, are no reason to move a repository away. They make the backups fail.
      if ((error as NodeJS.ErrnoException).code === "EIO") this.damage = { dir, why: errorText(error) };
    }
  }

  async #readChangeTime(): Promise<number | undefined> {
    const found = await stat(join(this.#parts.dir, packsFolder)).catch(() => undefined);
    return found?.ctimeMs;
  }
}
