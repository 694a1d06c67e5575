import { byName } from "@aether/core/internal/kernel/world";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import { cloudDisks } from "@aether/core/internal/storage/cloud-disk/state";
import { ProvisioningExecutor, plannedNouns, type ExecutorParts } from "../executor.ts";

type Parts = Omit<ExecutorParts, "isActive" | "wake" | "wakeIn">;

/** Stands in for the runner, one step at a time. It never sweeps, and skips a pass that nothing asked for: a lost wake-up fails the test. */
export class SteppedLeader {
  readonly #parts: Parts;
  readonly #termLed: () => number | null;
  readonly #stopping: Promise<void>[] = [];
  #started: { readonly term: number; readonly executor: ProvisioningExecutor } | null = null;
  #indexes = new Map<string, number>();
  #wakeAt = 0;

  /** `termLed`: the term in which this member believes that it leads. */
  constructor(parts: Parts, termLed: () => number | null) {
    this.#parts = parts;
    this.#termLed = termLed;
  }

  get calling(): readonly string[] {
    return this.#started?.executor.calling ?? [];
  }

  async poll(): Promise<void> {
    const term = this.#termLed();
    if (term !== this.#started?.term) this.#end();
    if (term === null) return;
    this.#started ??= { term, executor: this.#start(term) };
    const changed = this.#changed();
    if (changed.size === 0 && this.#parts.now() < this.#wakeAt) return;
    this.#wakeAt = Infinity;
    await this.#started.executor.pass({ changed, due: [], sweep: false });
  }

  async idle(): Promise<void> {
    await Promise.all(this.#stopping);
    await this.#started?.executor.idle();
  }

  stop(): Promise<void> {
    this.#end();
    return this.idle();
  }

  #start(term: number): ProvisioningExecutor {
    const wakeIn = (ms: number): void => void (this.#wakeAt = Math.min(this.#wakeAt, this.#parts.now() + ms));
    this.#wakeAt = 0;
    return new ProvisioningExecutor({ ...this.#parts, isActive: () => this.#termLed() === term, wake: () => wakeIn(0), wakeIn });
  }

  #end(): void {
    if (this.#started !== null) this.#stopping.push(this.#started.executor.stop());
    this.#started = null;
  }

  #changed(): ReadonlySet<string> {
    const rowsOf = (noun: string) =>
      Array.from(this.#parts.world.all(byName(noun)), ({ id, index }) => [`${noun}/${id}`, index] as const);
    const before = this.#indexes;
    const now = new Map<string, number>([...plannedNouns, cloudDisks.name, entrances.name].flatMap(rowsOf));
    this.#indexes = now;
    return new Set([...before.keys(), ...now.keys()].filter((thing) => before.get(thing) !== now.get(thing)));
  }
}
