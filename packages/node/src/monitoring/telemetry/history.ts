/**
 * A member's history of all nodes' measures: two hours at 10 s, and two weeks at 5 min (docs/internals/monitoring.md). Each
 * resolution is a ring of blocks, and a block has the measures of all nodes for a few steps of time. The newest block is open: it is in
 * memory, and takes the samples.
 */
import {
  keptMeasureNames,
  keptMeasures,
  roundMs,
  type KeptMeasure,
  type Measures,
  type NodeSample,
} from "@aether/core/internal/monitoring/telemetry/measures";
import type { Series } from "@aether/core/internal/monitoring/telemetry/routes";
import { width, type Block } from "./block.ts";
import { Ring, type Resolution, type RingPorts } from "./ring.ts";

const mebibyte = 1024 * 1024;

export const resolutions: Readonly<Record<"fine" | "coarse", Resolution>> = {
  fine: { folder: "10s", stepMs: roundMs, steps: 6, keepMs: 2 * 3_600_000, bytesMax: 128 * mebibyte },
  coarse: { folder: "5m", stepMs: 300_000, steps: 12, keepMs: 14 * 86_400_000, bytesMax: 384 * mebibyte },
};

/** An older sample was recorded in an earlier round. */
const ageMsMax = 1.5 * roundMs;

/** A measure is stored as a code: 1 + (value − lowest) × scale, in 16 bits. The code 0 means that it is unknown. */
const codings = { percent: { lowest: 0, scale: 100 }, tasks: { lowest: 0, scale: 50 }, celsius: { lowest: -100, scale: 100 } };
const columns = keptMeasureNames.map((name, at) => ({ name, at, ...codings[keptMeasures[name].unit] }));

export class History {
  readonly #fine: Ring;
  readonly #coarse: Ring;

  constructor(dir: string, ports: RingPorts, { fine, coarse } = resolutions) {
    this.#fine = new Ring(dir, fine, ports);
    this.#coarse = new Ring(dir, coarse, ports);
  }

  /** The size on disk. */
  get bytes(): number {
    return this.#fine.bytes + this.#coarse.bytes;
  }

  async open(): Promise<void> {
    await this.#fine.open();
    await this.#coarse.open();
  }

  /** Records one round of samples. Calls must not overlap. */
  async record(at: number, samples: Iterable<NodeSample>): Promise<void> {
    const fine = this.#fine;
    if (fine.startOf(at) !== fine.start) {
      await this.save(at);
      await fine.moveTo(at);
    }
    addSamples(samples, fine.block, Math.floor((at - fine.start) / fine.resolution.stepMs));
  }

  /**
   * Writes the open fine block, and averages it into the coarse one. The coarse block is written too, unless `next`, the time of the next
   * round, is in the same coarse step.
   */
  async save(next?: number): Promise<void> {
    const fine = this.#fine;
    const coarse = this.#coarse;
    if (fine.block.names.length === 0) return;
    await fine.save();
    await coarse.moveTo(fine.start);
    const stepOf = (at: number): number => Math.floor((at - coarse.start) / coarse.resolution.stepMs);
    addMeans(fine.block, fine.resolution.steps, coarse.block, stepOf(fine.start));
    if (next === undefined || stepOf(next) !== stepOf(fine.start)) await coarse.save();
  }

  /**
   * One node's measures for the steps from `from` to `to`, as far as the history reaches at `now`. They are the fine ones if those reach
   * back to `from`.
   */
  async series(node: string, range: Readonly<Record<"from" | "to" | "now", number>>): Promise<Series> {
    const { now } = range;
    const ring = range.from >= now - this.#fine.resolution.keepMs - this.#fine.blockMs ? this.#fine : this.#coarse;
    const { stepMs, keepMs } = ring.resolution;
    const from = Math.max(range.from, now - keepMs, 0);
    const to = Math.min(range.to, now);
    const times: number[] = [];
    const values = Object.fromEntries(keptMeasureNames.map((name) => [name, new Array<number | null>()])) as Record<
      KeptMeasure,
      (number | null)[]
    >;
    let codes: Uint16Array | null = null;
    for (let time = from - (from % stepMs); time <= to; time += stepMs) {
      const start = ring.startOf(time);
      if (time === start || times.length === 0) codes = await ring.read(node, start);
      times.push(time);
      for (const { name, at, lowest, scale } of columns) {
        const code = codes?.[((time - start) / stepMs) * width + at] ?? 0;
        values[name].push(code === 0 ? null : (code - 1 + lowest * scale) / scale);
      }
    }
    return { node, stepMs, times, ...values };
  }
}

/** A reused buffer for the codes of one node and step, on their way into a block. */
const stepCodes = new Uint16Array(width);

function addSamples(samples: Iterable<NodeSample>, to: Block, step: number): void {
  for (const { name, ageMs, measures } of samples) {
    if (ageMs > ageMsMax) continue;
    encode(measures, stepCodes);
    to.add(name, step, stepCodes);
  }
}

function addMeans({ names, codes }: Block, steps: number, to: Block, step: number): void {
  for (let row = 0; row < names.length; row++)
    if (averageSteps(codes, row * steps * width, steps, stepCodes)) to.add(names[row] ?? "", step, stepCodes);
}

/** Spelled out, in the order of `keptMeasures`: reading them by a variable name takes ten times as long. */
function encode(measures: Measures, into: Uint16Array): void {
  const { percent, tasks, celsius } = codings;
  into[0] = encodeValue(measures.cpu, percent);
  into[1] = encodeValue(measures.memory, percent);
  into[2] = encodeValue(measures.disk, percent);
  into[3] = encodeValue(measures.load, tasks);
  into[4] = encodeValue(measures.temperature, celsius);
  into[5] = encodeValue(measures.cpuPressure, percent);
  into[6] = encodeValue(measures.memoryPressure, percent);
  into[7] = encodeValue(measures.ioPressure, percent);
}

function encodeValue(value: number | null, { lowest, scale }: typeof codings.percent): number {
  if (value === null) return 0;
  // The extra 0.5 rounds the value, since `| 0` cuts off the fraction.
  const code = 1.5 + (value - lowest) * scale;
  if (code < 1) return 1;
  if (code > 0xff_ff) return 0xff_ff;
  return code | 0;
}

/** Averages each measure over the steps that have a value. Returns whether any has. */
function averageSteps(codes: Uint16Array, offset: number, steps: number, into: Uint16Array): boolean {
  let hasAny = false;
  for (let column = 0; column < width; column++) {
    let sum = 0;
    let count = 0;
    for (let step = 0; step < steps; step++) {
      const code = codes[offset + step * width + column] ?? 0;
      sum += code;
      if (code !== 0) count++;
    }
    into[column] = count === 0 ? 0 : sum / count + 0.5;
    hasAny ||= count > 0;
  }
  return hasAny;
}
