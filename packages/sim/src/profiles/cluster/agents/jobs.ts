/** Fake work on one boot of a host. Jobs outlive the agent's process, and singletons end as late as the protocol allows. */
import { stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import type { Orders, Work } from "@aether/node/internal/agent/ports";
import { isSingleton } from "../../../cluster/rules.ts";

export interface JobPorts {
  readonly now: () => number;
  /** How long a job takes to end when it is told to. */
  readonly drawStopMs: () => number;
  readonly onStart: (thing: string) => void;
}

export class Jobs implements Work {
  /** On the host's clock. */
  leaseUntil = -Infinity;
  readonly #ports: JobPorts;
  readonly #endsAt = new Map<string, number>();
  #assigned: readonly (readonly [string, unknown])[] = [];
  #progress = 0;

  constructor(ports: JobPorts) {
    this.#ports = ports;
  }

  get running(): readonly string[] {
    return [...this.#endsAt].flatMap(([thing, endsAt]) => (this.#ports.now() < endsAt ? [thing] : []));
  }

  /** Whether it has a lease, or may still be ending what ran under one. */
  get mayRunSingletons(): boolean {
    return this.#ports.now() < this.leaseUntil + stopMs;
  }

  obey({ view, carries, settled, leaseUntil }: Orders): void {
    if (leaseUntil > 0) this.leaseUntil = Math.max(this.leaseUntil, leaseUntil);
    this.#assigned = Object.entries(view.things).filter(([thing]) => thing.startsWith("job/"));
    if (!settled) return;
    const now = this.#ports.now();
    const before = this.running;
    const wanted = carries ? this.#assigned.map(([thing]) => thing) : [];
    for (const [thing, endsAt] of this.#endsAt)
      if (!wanted.includes(thing)) this.#endsAt.set(thing, Math.min(endsAt, now + this.#ports.drawStopMs()));
    for (const thing of wanted) {
      if (isSingleton(thing) && now >= leaseUntil) continue;
      this.#endsAt.set(thing, isSingleton(thing) ? leaseUntil + stopMs : Infinity);
      if (!before.includes(thing)) this.#ports.onStart(thing);
    }
  }

  /** Alternates between two states, so that a new report may equal one that was recorded earlier. */
  advance(): void {
    this.#progress = 1 - this.#progress;
  }

  observe(): ReturnType<Work["observe"]> {
    const { running } = this;
    const stateOf = (thing: string): string => (running.includes(thing) ? `at step ${this.#progress}` : "stopped");
    return {
      running,
      states: Object.fromEntries(this.#assigned.map(([thing, text]) => [thing, `${String(text)} ${stateOf(thing)}`])),
    };
  }
}
