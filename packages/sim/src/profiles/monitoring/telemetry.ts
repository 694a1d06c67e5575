/** The nodes' CPU use, drawn round by round and given to each member that runs. After the faults it stays as it is. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import {
  measureNames,
  roundMs,
  type Measures,
  type SampleFeed,
  type SampleRound,
} from "@aether/core/internal/monitoring/telemetry/measures";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Process } from "../../world/world.ts";

/** CPU percentages: healthy, within the hysteresis band below a warning, warning, critical. Null is a missing sample. */
const values = [10, 72, 80, 97, null];
const unknown = Object.fromEntries(measureNames.map((name) => [name, null])) as Measures;

export interface Seen {
  readonly at: number;
  readonly cpu: ReadonlyMap<string, number>;
}

export class Telemetry {
  /** For each process, what it was given. */
  readonly seen: Seen[][] = [];
  readonly cpu = new Map<string, number | null>();
  readonly #scene: Scene;
  readonly #listeners: { readonly process: Process; readonly take: (round: SampleRound, seen: Seen) => void }[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  feedOf(process: Process): Pick<SampleFeed, "onRound"> {
    return {
      onRound: (listener) => {
        const own: Seen[] = [];
        this.seen.push(own);
        this.#listeners.push({ process, take: (round, seen) => void (own.push(seen) && listener(round)) });
        return () => undefined;
      },
    };
  }

  start(): void {
    const { cluster, rows, hasFaults } = this.#scene;
    const draw = cluster.stream("alerts/telemetry");
    const drawCpu = (before: number | null | undefined): number | null => {
      if (!hasFaults) return before ?? 10;
      return before === undefined || draw.chance(0.3) ? draw.pick(values) : before;
    };
    const cpu = new Map<string, number>();
    for (const name of Array.from(rows.all(agents), ({ id }) => id).toSorted()) {
      const value = drawCpu(this.cpu.get(name));
      this.cpu.set(name, value);
      if (value === null) this.#scene.count("silentRounds");
      else cpu.set(name, value);
    }
    const samples = new Map(Array.from(cpu, ([name, value]) => [name, { name, ageMs: 0, measures: { ...unknown, cpu: value } }]));
    for (const { process, take } of this.#listeners)
      if (process.alive && !process.paused) take({ at: 0, samples, complete: true }, { at: cluster.world.now, cpu });
    cluster.world.after(roundMs, null, "telemetry", () => this.start());
  }
}
