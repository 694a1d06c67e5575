/** Gathers the samples of all agents at one member: those of its own sessions, and those that the other members have. */
import type { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import {
  measureNames,
  extractMeasures,
  type Measures,
  type NodeSample,
  type SampleFeed,
  type SampleRound,
} from "@aether/core/internal/monitoring/telemetry/measures";
import { readTurns } from "@aether/store/internal/turns";
import type { Reply } from "../../cluster/agent-sessions/questions.ts";

/** Name, age, and the measures in the order of the answer's `measures`. */
type SampleLine = readonly [string, number, ...(number | null)[]];

/** The answer of GET /v1/peer/samples. It names its columns, so that a later release can add some. */
interface PeerSamples {
  readonly measures: readonly string[];
  readonly samples: readonly SampleLine[];
}

export interface CollectorPorts {
  /** The names of the agents that have a session here. */
  readonly names: () => readonly string[];
  /** The last sample that each of these agents has sent, with its age. */
  readonly newest: (names: readonly string[]) => Promise<readonly Reply[]>;
  /** One answer for each other member; null for one that gave none. */
  readonly askOthers: () => Promise<readonly unknown[]>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

/** A sample that is older says nothing about the present. */
const ageMsMax = 30_000;
/** All members ask at about the same time, so one reading of this member's agents is reused for this long. */
const sharedMs = 2_000;
/** After so many samples the event loop may be given to other work (`readTurns`). */
const parsedPerStep = 16;

export class Collector implements SampleFeed {
  latest: SampleRound | null = null;
  readonly #ports: CollectorPorts;
  readonly #listeners = new Set<(round: SampleRound) => void>();
  #own: { readonly at: number; readonly samples: Promise<PeerSamples> } | null = null;

  constructor(ports: CollectorPorts) {
    this.#ports = ports;
  }

  onRound(listener: (round: SampleRound) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The samples of the agents that have a session at this member. */
  own(): Promise<PeerSamples> {
    const now = this.#ports.now();
    if (this.#own === null || now - this.#own.at > sharedMs) this.#own = { at: now, samples: this.#readOwn() };
    return this.#own.samples;
  }

  /** Merges all members' samples, and tells the listeners. The round is `complete` if every member has answered. */
  async round(at: number): Promise<void> {
    const [own, others] = await Promise.all([this.own(), this.#ports.askOthers()]);
    const answers = [own, ...others.filter(isPeerSamples)];
    const samples = new Map<string, NodeSample>();
    for (const answer of answers) await readTurns.run(merge(answer, samples));
    this.latest = { at, samples, complete: answers.length === others.length + 1 };
    for (const listener of this.#listeners) listener(this.latest);
  }

  async #readOwn(): Promise<PeerSamples> {
    const names = this.#ports.names();
    const samples: SampleLine[] = [];
    for (let from = 0; from < names.length; from += parsedPerStep) {
      if (readTurns.due) await readTurns.next();
      for (const { name, ageMs = 0, body } of await this.#ports.newest(names.slice(from, from + parsedPerStep))) {
        const values = ageMs > ageMsMax ? null : extractValues(body);
        if (values !== null) samples.push([name, ageMs, ...values]);
      }
    }
    return { measures: measureNames, samples };
  }
}

/** Null for what is no telemetry. Checking the result costs a fraction of checking the whole sample against its Schema. */
function extractValues(body: unknown): readonly (number | null)[] | null {
  try {
    const measures = extractMeasures(body as Telemetry);
    return measureNames.map((measure) =>
      Number.isFinite(measures[measure]) ? Math.round((measures[measure] ?? 0) * 100) / 100 : null,
    );
  } catch {
    return null;
  }
}

function isPeerSamples(answer: unknown): answer is PeerSamples {
  const { measures, samples } = (answer ?? {}) as Partial<PeerSamples>;
  return Array.isArray(measures) && Array.isArray(samples);
}

/** A member may still hold the session that its agent has given up: the youngest sample counts. */
function* merge({ measures: order, samples }: PeerSamples, into: Map<string, NodeSample>): Generator<void, void, undefined> {
  // Where each measure stands in a line, after name and age. It is -1 for one that the answering member does not know.
  const places = measureNames.map((measure) => [measure, order.includes(measure) ? 2 + order.indexOf(measure) : -1] as const);
  for (const line of samples) {
    const [name, ageMs] = line;
    if (ageMs >= (into.get(name)?.ageMs ?? Infinity)) continue;
    const measures: Partial<Record<keyof Measures, number | null>> = {};
    for (const [measure, place] of places) measures[measure] = typeof line[place] === "number" ? line[place] : null;
    into.set(name, { name, ageMs, measures: measures as Measures });
    yield;
  }
}
