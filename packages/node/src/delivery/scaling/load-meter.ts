/** Turns the counters of agents and entrances into one sample a second for each service that scales. */
import * as Schema from "effect/Schema";
import { computeSides, type Side } from "@aether/core/internal/delivery/application/sides";
import type { Service } from "@aether/core/internal/delivery/application/state";
import { liveEntrances } from "@aether/core/internal/delivery/ingress/state";
import type { World } from "@aether/core/internal/kernel/world";
import { whole } from "@aether/core/internal/delivery/release/rollout";
import { addTraffic, noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { latencyBoundsMs } from "@aether/core/internal/delivery/routing/latency";
import { TrafficMeter, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import { cpuTopic, type CpuAnswer } from "@aether/core/internal/delivery/scaling/cpu-topic";
import type { Sample } from "@aether/core/internal/delivery/scaling/window";
import { trafficReader } from "../routing/read-traffic.ts";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import { fullLoadMillis } from "@aether/core/internal/workloads/spec/limits";

export type Ask = (question: Question) => Promise<readonly Reply[]>;

/** What a service's load is read from. */
export interface Subject {
  readonly name: string;
  /** The sides that get work. */
  readonly sides: readonly Side[];
  readonly isRouted: boolean;
}

export interface Readings {
  /** By node. */
  readonly cpu: ReadonlyMap<string, CpuAnswer>;
  readonly traffic: readonly TrafficReading[];
  readonly entrances: readonly string[];
}

const withinMs = 800;
const servicesPerQuestion = 50;
/** After a longer pause, one reading says too little of each second. */
const spanMaxMs = 5_000;
const isCpuAnswer = Schema.is(Schema.Struct({ atMs: Schema.Finite, cpuMs: Schema.Record(Schema.String, Schema.Finite) }));

export function buildSubject(world: World, service: Service): Subject {
  const { running, split, deployment } = computeSides(world, service);
  const isRouted = running.some(({ release }) => release.routes.length > 0);
  const [first, second] = running;
  // `split` is the candidate's share of requests, of which `whole` is all. A header or cookie rule sends it requests even at a share of 0.
  const isMatched = split !== null && (deployment?.row.rollout.matches.length ?? 0) > 0;
  const candidateGetsRequests = isRouted && ((split ?? 0) > 0 || isMatched);
  // Without routes both releases work at once, and the stable one stands for the total.
  let sides = running;
  if (first !== undefined && second !== undefined) {
    if (!candidateGetsRequests) sides = [first];
    else if (split === whole) sides = [second];
  }
  return { name: service.id, sides, isRouted };
}

/** Only the nodes of these services are asked. One entry of the result for each subject. */
export async function readLoad(world: World, ask: Ask, subjects: readonly Subject[]): Promise<readonly Readings[]> {
  const entrances = liveEntrances(world);
  const parts = Array.from({ length: Math.ceil(subjects.length / servicesPerQuestion) }, async (_, at) => {
    const some = subjects.slice(at * servicesPerQuestion, (at + 1) * servicesPerQuestion);
    const sides = some.flatMap((subject) => subject.sides);
    const names = [...new Set(sides.flatMap(({ ready }) => ready.map(({ row }) => row.node)))];
    const [replies, traffic] = await Promise.all([
      names.length === 0
        ? []
        : ask({ names, topic: cpuTopic, body: sides.map(({ workload }) => workload), withinMs }).catch(() => []),
      trafficReader(world, ask)(some.flatMap(({ name, isRouted }) => (isRouted ? name : []))),
    ]);
    const cpu = new Map(replies.flatMap(({ name, body }) => (isCpuAnswer(body) ? [[name, body] as const] : [])));
    return some.map(() => ({ cpu, traffic, entrances }));
  });
  return (await Promise.all(parts)).flat();
}

export class LoadMeter {
  #at: number | undefined;
  #cpu = new Map<string, { readonly atMs: number; readonly cpuMs: number }>();
  /**
   * A meter for each entrance that answered last time. One that missed a reading is reset, or its backlog would count as one second's
   * load.
   */
  #traffic = new Map<string, TrafficMeter>();

  /**
   * Undefined for the first reading, which only sets the start. A sample whose `missing` is not null is incomplete, for the reason given
   * there.
   */
  advance(subject: Subject, readings: Readings, now: number, latencyMs: number | null): Sample | undefined {
    const spanMs = now - (this.#at ?? now);
    this.#at = now;
    const cpu = this.#cpuOf(subject, readings);
    const traffic = this.#trafficOf(subject, readings);
    if (spanMs <= 0) return undefined;
    const { requests, errors, inFlight, queued, latency } = traffic.sum;
    // `latency` is a histogram. A request counts as slow if its bucket begins at `latencyMs` or above.
    const slow = latency.reduce(
      (sum, count, at) => sum + ((latencyBoundsMs[at - 1] ?? 0) >= (latencyMs ?? Infinity) ? count : 0),
      0,
    );
    const ready = subject.sides.reduce((sum, side) => sum + side.ready.length, 0);
    if (spanMs > spanMaxMs)
      return { at: now, spanMs, ready, cpu: 0, open: 0, requests: 0, errors: 0, slow: 0, missing: "the leader was held up" };
    const missing = ready === 0 ? "no instance is ready" : (cpu.missing ?? traffic.missing);
    return { at: now, spanMs, ready, cpu: cpu.sum, open: inFlight + queued, requests, errors, slow, missing };
  }

  /** The CPU use of the ready instances since the last reading, in units of the full load of one instance. */
  #cpuOf({ sides }: Subject, readings: Readings) {
    const before = this.#cpu;
    let sum: number = 0;
    let missing: string | null = null;
    this.#cpu = new Map();
    for (const { release, ready } of sides)
      for (const { id, row } of ready) {
        const answer = readings.cpu.get(row.node);
        const last = before.get(id);
        const atMs = answer?.atMs ?? 0;
        const cpuMs = answer?.cpuMs[id];
        if (cpuMs !== undefined) this.#cpu.set(id, { atMs, cpuMs });
        if (cpuMs === undefined || last === undefined || cpuMs < last.cpuMs || atMs <= last.atMs)
          missing = `${row.node} has not told the CPU use of ${row.workload}.${row.slot}`;
        else sum += (1_000 * (cpuMs - last.cpuMs)) / (atMs - last.atMs) / fullLoadMillis(release.spec.template);
      }
    return { sum, missing };
  }

  #trafficOf({ name, isRouted }: Subject, { traffic, entrances }: Readings) {
    const before = this.#traffic;
    let sum = noTraffic;
    this.#traffic = new Map();
    if (!isRouted) return { sum, missing: null };
    for (const reading of traffic) {
      const meter = before.get(reading.entrance) ?? new TrafficMeter(name);
      this.#traffic.set(reading.entrance, meter);
      for (const side of meter.advance([reading]).values()) sum = addTraffic(sum, side);
    }
    const silent = entrances.find((each) => !before.has(each) || !this.#traffic.has(each));
    if (entrances.length === 0) return { sum, missing: "no entrance serves" };
    return { sum, missing: silent === undefined ? null : `the entrance ${silent} has not answered` };
  }
}
