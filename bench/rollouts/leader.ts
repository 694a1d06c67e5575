/** A leader's rules and controllers on rows in memory, under a clock that skips all waiting and counts all computing. */
import type { Command, Rejection } from "@aether/core/internal/kernel/command";
import type { DomainEvent, Identity } from "@aether/core/internal/kernel/event";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import { makeLog } from "@aether/node/internal/base/process/log";
import { fromPure } from "@aether/node/internal/cluster/runner/controller";
import { Runner, type RunnerParts } from "@aether/node/internal/cluster/runner/runner";
import type { Clock } from "@aether/raft/internal/types";
import { World } from "@aether/sim/internal/world/world";
import { encodeEntry } from "@aether/store/internal/events/entry-codec";
import type { Answer } from "@aether/store/internal/types";

/** Assumed, from a command's arrival until its entry is applied. */
export const commitMs = 2;
const epochMs = Date.UTC(2026, 0, 1);

export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function accepted<T extends object>(result: T | Rejection): T {
  if ("rejected" in result) throw new Error(`a command was refused: ${result.message}`);
  return result;
}

type Timer = { readonly ms: number; run: (() => void) | undefined };
type Listener = (changed: ReadonlySet<string>, events: readonly DomainEvent[]) => void;

export class Leader {
  readonly world = makePlainWorld(registry);
  readonly logged = { entries: 0, bytes: 0, bytesMax: 0 };
  readonly listeners: Listener[] = [];
  readonly #queue = new World();
  /** What the event in hand has asked for. These times count from its end. */
  readonly #asked: Timer[] = [];
  #now = 0;
  #cpuMs = cpuMs();

  readonly timers: Clock = {
    now: () => Math.max(this.#now, this.#queue.now),
    after: (ms, run) => {
      const timer: Timer = { ms, run };
      this.#asked.push(timer);
      return () => void (timer.run = undefined);
    },
    immediate: (f) => void this.timers.after(0, f),
  };

  readonly wall = (): number => Math.floor(epochMs + this.timers.now());

  startControllers(): Runner {
    const store: RunnerParts["store"] = {
      world: this.world,
      role: { state: "leader", term: 1, leader: 1 },
      moment: () => ({ term: 1, index: this.world.index, at: this.wall(), chain: "" }),
      submit: ({ command, actor }, done) => this.submit(command, actor, done),
      onApplied: (listener) => (this.listeners.push((changed) => listener(changed, this.world.index)), () => undefined),
      onRoleChanged: () => () => undefined,
    };
    const controllers = registry.nouns.flatMap(({ controller }) => (controller === undefined ? [] : [fromPure(controller)]));
    const log = makeLog(console.error, () => new Date(this.wall()));
    return new Runner(controllers, { node: "n1", store, timers: this.timers, clock: { now: this.wall }, log });
  }

  /** A refusal ends the benchmark. */
  submit(input: Command, actor: Identity, done?: (answer: Answer) => void): void {
    this.timers.after(commitMs, () => {
      const bits = this.world.index.toString(16).padStart(8, "0").repeat(4);
      const type = registry.command(input.type)!;
      const decision = type.decide(this.world, accepted(type.parse(input)), { actor, at: this.wall(), bits });
      const { events, answer } = accepted(decision);
      if (events.length > 0) this.append(events, actor, input.type);
      done?.({ ok: true, index: this.world.index, version: 0, changed: true, replayed: false, answer });
    });
  }

  append(events: readonly DomainEvent[], actor: Identity, cause = "Bench"): void {
    const { logged } = this;
    const at = this.wall();
    const { length } = encodeEntry({ at, actor, cause, request: null, events });
    Object.assign(logged, {
      entries: logged.entries + 1,
      bytes: logged.bytes + length,
      bytesMax: Math.max(logged.bytesMax, length),
    });
    this.world.apply(events, { actor, at });
    const changed = new Set(events.map(({ type, id }) => `${registry.nounOf(type)?.name}/${id}`));
    for (const listener of this.listeners) listener(changed, events);
  }

  async runUntil(holds: () => boolean): Promise<void> {
    this.#cpuMs = cpuMs();
    this.#charge();
    if (!(await this.#queue.run(this.#queue.now + 86_400_000, holds, () => this.#charge())))
      throw new Error("the rollout is stuck");
  }

  /** One core serves all events in turn, so an event may begin later than it was due. */
  #charge(): void {
    const spent = cpuMs();
    this.#now = this.timers.now() + spent - this.#cpuMs;
    this.#cpuMs = spent;
    for (const timer of this.#asked.splice(0))
      this.#queue.after(this.#now + timer.ms - this.#queue.now, null, "", () => timer.run?.());
  }
}
