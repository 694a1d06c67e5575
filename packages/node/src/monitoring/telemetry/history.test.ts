import { globSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { History, resolutions } from "./history.ts";
import { sampleOf } from "./testing/samples.ts";

const second = 1_000;
const minute = 60_000;
const hour = 3_600_000;
const day = 86_400_000;
const t0 = Date.UTC(2026, 0, 1);
let dir: string;
let growth: number;
let faults: string[];

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "aether-history-"));
  growth = Infinity;
  faults = [];
});
afterEach(() => rmSync(dir, { recursive: true }));

async function opened(limits = resolutions): Promise<History> {
  const history = new History(
    dir,
    { growthLeft: () => Promise.resolve(growth), onFault: ({ message }) => faults.push(message) },
    limits,
  );
  await history.open();
  return history;
}

/** The CPU of node `a` is the number of the round. */
async function play(
  history: History,
  from: number,
  to: number,
  everyMs = 10 * second,
  others: readonly string[] = [],
): Promise<void> {
  for (let at = from; at < to; at += everyMs)
    await history.record(at + 1_000, [
      sampleOf("a", { cpu: ((at - t0) / everyMs) % 100 }),
      ...others.map((name) => sampleOf(name, { cpu: 7 })),
    ]);
}

const cpuOf = async (history: History, from: number, to: number, now = to, node = "a") =>
  (await history.series(node, { from, to: to - 1, now })).cpu;
const counting = (length: number): number[] => Array.from({ length }, (_, at) => at);
const files = (): string[] => globSync(join(dir, "*/*")).toSorted();
const bytesOnDisk = (): number => files().reduce((sum, path) => sum + statSync(path).size, 0);

describe("the history of telemetry", { timeout: 60_000 }, () => {
  it("gives back each measure to a hundredth, and null for what was unknown, old or not there", async () => {
    const history = await opened();
    const measures = { cpu: 0, memory: 41.237, disk: 100, load: 1e9, temperature: -12.5, cpuPressure: 1, memoryPressure: 2 };
    await history.record(t0, [sampleOf("a", measures), sampleOf("b", measures, 16_000)]);
    await history.record(t0 + minute, []);
    const range = { from: t0 + 5, to: t0 + 10 * second, now: t0 + minute };
    expect(await history.series("a", range)).toEqual({
      node: "a",
      stepMs: 10 * second,
      times: [t0, t0 + 10 * second],
      cpu: [0, null],
      memory: [41.24, null],
      disk: [100, null],
      load: [1_310.68, null],
      temperature: [-12.5, null],
      cpuPressure: [1, null],
      memoryPressure: [2, null],
      ioPressure: [null, null],
    });
    expect((await history.series("b", range)).cpu).toEqual([null, null]);
  });

  it("keeps a thousand nodes apart, in whatever order they come", async () => {
    const history = await opened();
    const samples = counting(1_000).map((at) => sampleOf(`box-${at}`, { cpu: at / 10 }));
    const rounds = [samples.slice(500), samples, samples.toReversed(), samples.filter((_, at) => at % 2 === 1)];
    for (const [at, round] of rounds.entries()) await history.record(t0 + at * 10 * second, round);
    await history.save();
    const read = await opened();
    for (const at of [0, 1, 499, 500, 998, 999]) {
      const expected = [at < 500 ? null : at / 10, at / 10, at / 10, at % 2 === 1 ? at / 10 : null];
      expect(await cpuOf(read, t0, t0 + 40 * second, t0 + minute, `box-${at}`)).toEqual(expected);
      expect(await cpuOf(read, t0, t0 + minute, t0 + 3 * hour, `box-${at}`)).toEqual([at / 10]);
    }
  });

  it("has the means of 5 min for what is older than two hours, also across a restart in the middle of a block", async () => {
    const first = await opened();
    await play(first, t0, t0 + 10 * minute + 30 * second);
    await first.save();
    const history = await opened();
    await play(history, t0 + 10 * minute + 30 * second, t0 + 12 * minute);
    expect(await cpuOf(history, t0, t0 + 12 * minute)).toEqual(counting(72));
    expect(await cpuOf(history, t0, t0 + 10 * minute, t0 + 3 * hour)).toEqual([14.5, 44.5]);
  });

  it("loses only its open blocks' newest steps when it is killed", async () => {
    await play(await opened(), t0, t0 + 6 * minute + 30 * second);
    const history = await opened();
    expect(await cpuOf(history, t0, t0 + 6 * minute + 10 * second)).toEqual([...counting(36), null]);
    expect(await cpuOf(history, t0, t0 + 5 * minute, t0 + 3 * hour)).toEqual([14.5]);
  });

  it("shows a gap, and never a wrong value, for a file that is torn, altered or under another name", async () => {
    await play(await opened(), t0, t0 + 3 * minute, 10 * second, ["b", "c"]);
    const [path = "", next = ""] = files();
    const whole = readFileSync(path);
    const history = await opened();
    const gap = Array.from({ length: 6 }, () => null);
    let gaps = 0;
    for (let at = 0; at < whole.length; at += at < 3_000 ? 97 : 7) {
      for (const bytes of [whole.subarray(0, at), Buffer.from(whole).fill((whole[at] ?? 0) ^ 0x10, at, at + 1)]) {
        writeFileSync(path, bytes);
        const cpu = await cpuOf(history, t0, t0 + minute);
        expect([gap, counting(6)]).toContainEqual(cpu);
        if (cpu[0] === null) gaps++;
      }
    }
    expect(gaps).toBeGreaterThan(60);
    renameSync(next, path);
    expect(await cpuOf(history, t0, t0 + minute)).toEqual(gap);
    await play(history, t0, t0 + 10 * second);
    expect(await cpuOf(history, t0, t0 + 20 * second)).toEqual([0, null]);
  });

  it("stops growing after two weeks, of which it still has every hour", async () => {
    const history = await opened();
    const others = counting(20).map((at) => `box-${at}`);
    await play(history, t0, t0 + 14.5 * day, hour, others);
    const before = bytesOnDisk();
    await play(history, t0 + 14.5 * day, t0 + 15 * day, hour, others);
    await history.save();
    expect([bytesOnDisk(), files().length]).toEqual([before, 121 + 337]);
    expect((await cpuOf(history, 0, t0 + 15 * day, t0 + 15 * day, "box-19")).filter((value) => value === 7)).toHaveLength(
      14 * 24,
    );
  });

  it("drops the oldest blocks at its limit of bytes, and forgets nodes that are gone", async () => {
    const history = await opened({ ...resolutions, fine: { ...resolutions.fine, bytesMax: 20_000 } });
    for (const at of counting(30)) await play(history, t0 + at * minute, t0 + (at + 1) * minute, 10 * second, [`once-${at}`]);
    expect(globSync(join(dir, "10s/*"))).toHaveLength(5);
    const cpu = await cpuOf(history, t0, t0 + 30 * minute);
    expect([cpu[0], cpu.at(-7), cpu.at(-1)]).toEqual([null, 73, 79]);
  });

  it("does not grow on a disk that is nearly full, and goes on when it cannot write at all", async () => {
    const history = await opened();
    await play(history, t0, t0 + 7 * minute);
    const before = bytesOnDisk();
    growth = -1;
    await play(history, t0 + 7 * minute, t0 + 15 * minute);
    expect([bytesOnDisk(), faults, (await cpuOf(history, t0, t0 + 14 * minute)).at(-1)]).toEqual([before, [], 83]);
    rmSync(join(dir, "10s"), { recursive: true });
    writeFileSync(join(dir, "10s"), "");
    await play(history, t0 + 15 * minute, t0 + 16 * minute);
    expect([faults.length, (await cpuOf(history, t0, t0 + 16 * minute)).at(-1)]).toEqual([1, 95]);
  });

  it("keeps what it has when the clock jumps a year ahead and back", async () => {
    const history = await opened();
    await play(history, t0, t0 + 90 * second);
    await play(history, t0 + 365 * day, t0 + 365 * day + 2 * minute);
    await play(history, t0 + 90 * second, t0 + 3 * minute);
    expect(await cpuOf(history, t0, t0 + 3 * minute)).toEqual(counting(18));
  });
});
