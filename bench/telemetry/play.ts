/** `node play.ts NODES DAYS`: records a round for every 10 s of those days, checks what comes back, and prints the figures as JSON. */
import assert from "node:assert/strict";
import { globSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { keptMeasureNames, roundMs } from "@aether/core/internal/monitoring/telemetry/measures";
import { growthLeft } from "@aether/node/internal/base/process/spare-disk";
import { Collector } from "@aether/node/internal/monitoring/telemetry/collector";
import { History, resolutions } from "@aether/node/internal/monitoring/telemetry/history";
import { sampleOf } from "@aether/node/internal/monitoring/telemetry/testing/samples";
import { sample } from "../agents/sample.ts";
import type { TelemetryData } from "./tables.ts";

const [nodes = 0, dayCount = 0] = process.argv.slice(2).map(Number);
const dayMs = 86_400_000;
const mebibyte = 1024 * 1024;
const began = Date.UTC(2026, 0, 1);
const names = Array.from({ length: nodes }, (_, at) => `box-${at}`);
/** Rounds take turns, so that a node's mean over 5 min is its number modulo 90, plus 1.5. */
const rounds = [0.5, 1.5, 2.5].map((more) => {
  const kinds = Array.from({ length: 90 }, (_, at) =>
    sampleOf("", Object.fromEntries(keptMeasureNames.map((measure) => [measure, at + more]))),
  );
  return names.flatMap((name, at) =>
    kinds.slice(at % 90, (at % 90) + 1).map(({ ageMs, measures }) => ({ name, ageMs, measures })),
  );
});

const dir = mkdtempSync(join(tmpdir(), "aether-telemetry-"));
try {
  console.log(JSON.stringify(await play(new History(dir, { growthLeft, onFault: assert.ifError }))));
} finally {
  rmSync(dir, { recursive: true });
}

async function play(history: History): Promise<TelemetryData> {
  const start = performance.now();
  const days: TelemetryData["days"][number][] = [];
  let now = began;
  for (let day = 1; day <= dayCount; day++) {
    for (; now < began + day * dayMs; now += roundMs) await history.record(now, rounds[(now / roundMs) % rounds.length] ?? []);
    const bytes = globSync(join(dir, "*/*")).reduce((sum, path) => sum + statSync(path).size, 0);
    assert(bytes <= resolutions.fine.bytesMax + resolutions.coarse.bytesMax);
    days.push({ residentMiB: process.memoryUsage.rss() / mebibyte, diskMiB: bytes / mebibyte });
    console.error(`telemetry: day ${day} of ${dayCount}`);
  }
  const seconds = (performance.now() - start) / 1_000;
  const read = (lastMs: number) =>
    timed(async (at) => {
      const { cpu, stepMs } = await history.series(`box-${at}`, { from: now - lastMs, to: now - 1, now });
      assert.equal(
        cpu.filter((value) => Math.abs((value ?? -9) - at - 1.5) <= (stepMs === roundMs ? 1 : 0.01)).length,
        lastMs / stepMs,
      );
    });
  const hoursMs = await read(2 * 3_600_000);
  const weeksMs = await read(Math.min(14, dayCount) * dayMs);
  return { nodes, seconds, days, hoursMs, weeksMs, roundMs: await gatherRounds() };
}

/** As if this member served every agent: it parses and checks each heartbeat. */
function gatherRounds(): Promise<number[]> {
  const beat = JSON.stringify(sample);
  return timed(async () => {
    const newest = (asked: readonly string[]) =>
      Promise.resolve(asked.map((name) => ({ name, body: JSON.parse(beat) as unknown })));
    const collector = new Collector({ names: () => names, newest, askOthers: () => Promise.resolve([]), now: () => 0 });
    await collector.round(began);
    assert.equal(collector.latest?.samples.size, nodes);
  });
}

async function timed(work: (at: number) => Promise<void>): Promise<number[]> {
  const times: number[] = [];
  for (let at = 0; at < 9; at++) {
    const start = performance.now();
    await work(at);
    times.push(performance.now() - start);
  }
  return times;
}
