/** Simulates seed after seed in worker threads, and sums up what happened in the runs. */
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { RunReport } from "../run-report.ts";
import type { RunOptions } from "../plan/plan.ts";
import { watchForHang } from "./hang-watch.ts";
import type { BrokenRun, SoakRecord } from "./record.ts";
import { sumCounts } from "../counts.ts";
import { givenFlags, type RunFlags } from "../plan/run-flags.ts";

export interface SoakOptions extends RunFlags {
  readonly from: number;
  /** Runs at a time. */
  readonly cores: number;
  readonly runs: number;
  readonly minutes: number;
  /** Goes on after a broken run. */
  readonly keepGoing: boolean;
  readonly onBroken?: (simulation: BrokenRun) => void;
}

/** A run of everything at once, the longest kind, takes about 15 s of a core. After this many seconds a run is taken to hang. */
const runSeconds = 300;
/** Even with `keepGoing`, a soak begins no further run once this many have broken a rule. */
const brokenMax = 100;
/** Most of a run's objects are short-lived, so a larger young generation makes the garbage collector copy less. */
const resourceLimits = { maxYoungGenerationSizeMb: 64 };

const profiles = [
  "everything",
  "outages",
  "rollouts",
  "migrations",
  "replication",
  "flips",
  "network",
  "rehearsals",
  "failovers",
  "clocks",
  "machines",
  "alerts",
  "deployments",
  "fences",
  "workloads",
  "agents",
] as const;

/** The options of one seed's run. If several profiles are asked for, the first in `profiles` wins. */
export function chooseRunOptions(seed: number, options: RunFlags): RunOptions {
  const profile = profiles.find((name) => options[name] === true);
  if (profile === undefined) return { seed, mixed: options.mixed ?? false };
  return { seed, [profile]: true, ...(options.short === true && { short: true }) };
}

export class Soak {
  readonly #options: SoakOptions;
  readonly #startedAt = new Date().toISOString();
  readonly #began = performance.now();
  readonly #cpu = process.cpuUsage();
  readonly broken: BrokenRun[] = [];
  /** The next seed to simulate. */
  #next: number;
  #runs = 0;
  #virtualMs = 0;
  #steps = 0;
  #ended = false;
  #counts: Record<string, number> = {};

  constructor(options: SoakOptions) {
    this.#options = options;
    this.#next = options.from;
  }

  /** Resolves when the last run has ended. */
  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.#options.cores }, () => this.#work()));
  }

  /** No further run begins. */
  end(): void {
    this.#ended = true;
  }

  progress(): string {
    const seconds = (performance.now() - this.#began) / 1000;
    const hours = (this.#virtualMs / 3_600_000).toFixed(2);
    const rate = (this.#runs / Math.max(1, seconds)).toFixed(1);
    return `${this.#runs} runs, ${this.broken.length} broken, ${hours} h simulated in ${seconds.toFixed(0)} s, ${rate} runs/s`;
  }

  record(facts: Pick<SoakRecord, "commit" | "machine">): SoakRecord {
    const { user, system } = process.cpuUsage(this.#cpu);
    return {
      run: this.#startedAt,
      ...facts,
      ...givenFlags(this.#options),
      from: this.#options.from,
      to: this.#next - 1,
      runs: this.#runs,
      broken: this.broken,
      virtualS: Math.round(this.#virtualMs / 1000),
      steps: this.#steps,
      wallS: Math.round((performance.now() - this.#began) / 1000),
      cpuS: Math.round((user + system) / 1e6),
      counts: this.#counts,
    };
  }

  /** One worker; it is replaced when a run has ended it. */
  async #work(): Promise<void> {
    while (this.#goesOn()) {
      const worker = new Worker(join(import.meta.dirname, "worker.ts"), { resourceLimits });
      try {
        while (this.#goesOn()) {
          const seed = this.#next;
          this.#next += 1;
          const simulated = await ask(worker, chooseRunOptions(seed, this.#options));
          this.#take(seed, simulated);
          if (simulated instanceof Error) break;
        }
      } finally {
        await worker.terminate();
      }
    }
  }

  #goesOn(): boolean {
    const { from, runs, minutes, keepGoing } = this.#options;
    const inTime = performance.now() - this.#began < minutes * 60_000;
    const fewBroken = this.broken.length < (keepGoing ? brokenMax : 1);
    return !this.#ended && inTime && fewBroken && this.#next < from + runs;
  }

  #take(seed: number, simulated: RunReport | Error): void {
    this.#runs += 1;
    if (simulated instanceof Error) return this.#break({ seed, message: `the simulator itself: ${simulated.message}` });
    this.#virtualMs += simulated.virtualMs;
    this.#steps += simulated.steps;
    this.#counts = sumCounts([this.#counts, simulated.counts]);
    if (simulated.violation !== null) this.#break({ seed, message: simulated.violation.message });
  }

  #break(simulation: BrokenRun): void {
    this.broken.push(simulation);
    this.#options.onBroken?.(simulation);
  }
}

/** Has the worker simulate one run. Resolves with its report, or with an error when the run ended the worker or did not end. */
function ask(worker: Worker, simulation: RunOptions): Promise<RunReport | Error> {
  return new Promise((resolve) => {
    const end = (what: RunReport | Error): void => {
      endWatch();
      worker.off("message", end).off("error", end).off("exit", exited);
      resolve(what);
    };
    const exited = (code: number): void => end(new Error(`the worker ended with code ${code}`));
    const endWatch = watchForHang(worker, runSeconds * 1_000, () => end(new Error(`no end within ${runSeconds} s`)));
    worker.on("message", end).on("error", end).on("exit", exited);
    worker.postMessage(simulation, []);
  });
}
