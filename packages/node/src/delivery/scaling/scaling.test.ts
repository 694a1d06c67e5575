import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Side } from "@aether/core/internal/delivery/application/sides";
import { releaseOf } from "@aether/core/internal/delivery/release/testing/releases";
import { latencyBucket } from "@aether/core/internal/delivery/routing/latency";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { Forecast, loadForecaster } from "@aether/core/internal/delivery/scaling/forecast";
import { History, historyMinutes } from "@aether/core/internal/delivery/scaling/history";
import { policyDefaults } from "@aether/core/internal/delivery/scaling/policy";
import { repeatingModel } from "@aether/core/internal/delivery/scaling/testing/onnx-file";
import { hourlyBursts } from "@aether/core/internal/delivery/scaling/testing/synthetic-load";
import { HistoryStore } from "./history-store.ts";
import { LoadMeter, type Readings } from "./load-meter.ts";
import { Models } from "./models.ts";
import { shippedModel } from "./shipped-model.ts";

it("the shipped model gives what NumPy computed from its weights", () => {
  const file = new URL("../../../../../fixtures/forecaster/expected.json", import.meta.url);
  const { input, output } = JSON.parse(readFileSync(file, "utf8")) as Record<"input" | "output", number[]>;
  expect([...loadForecaster(shippedModel()).run(input)]).toEqual(output.map((value): unknown => expect.closeTo(value, 4)));
});

it.each([
  ["acting", "hourly bursts", hourlyBursts],
  ["behind", "an even load", () => 2],
])("the shipped model is %s after a day of %s", (state, _, needAt) => {
  const history = new History();
  history.merge({ from: 1, needs: Array.from({ length: historyMinutes }, (_need, minute) => needAt(minute)) });
  const forecast = new Forecast(loadForecaster(shippedModel()), history);
  while (forecast.work(historyMinutes) > 0);
  expect(forecast.outlook(historyMinutes).state).toBe(state);
});

it("a model that cannot be read is tried again after a minute; a bad one never", async () => {
  const read = vi
    .fn<() => Promise<Uint8Array>>()
    .mockRejectedValueOnce(new Error("no member has it"))
    .mockResolvedValueOnce(repeatingModel());
  const models = new Models(read.mockResolvedValue(Buffer.from("text")));
  const of = (digest: string, now: number) => models.of({ ...policyDefaults, min: 1, max: 2, model: { digest, name: "m" } }, now);
  await expect.poll(() => of("a", 0).fault).toBe("the model cannot be read: no member has it");
  await expect.poll(() => of("a", 60_000).model?.output).toEqual([1, 15]);
  await expect.poll(() => of("b", 0).fault).toMatch(/not an ONNX file/);
  of("b", 1e9);
  expect(read).toHaveBeenCalledTimes(3);
});

it("histories outlast a restart, a damaged one counts as none, and those of removed services go", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-scaling-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = new HistoryStore(folder);
  for (const key of ["web", "api@shop"]) (await store.open(key)).merge({ from: 7, needs: [1.5, null, 2] });
  await store.save(1);
  writeFileSync(join(folder, "scaling/api@shop.json"), '{"from": 7, "nee');
  const next = new HistoryStore(folder);
  expect([(await next.open("web")).series(7, 9).needs, (await next.open("api@shop")).newest]).toEqual([[1.5, null, 2], 0]);
  await next.keepOnly(new Set(["web"]));
  expect(readdirSync(join(folder, "scaling"))).toEqual(["web.json"]);
});

it("the meter turns counters into a second's load, and names whose are missing", () => {
  const release = releaseOf(1);
  const meter = new LoadMeter();
  const side = { release, ready: [{ id: "p", row: { node: "n1", workload: "web-r1", slot: "0" } }] } as unknown as Side;
  const advance = (second: number, usedSeconds: number | null, requests: number | null) => {
    const latency = noTraffic.latency.map((_, at) => ([100, 101].map(latencyBucket).includes(at) ? (requests ?? 0) / 2 : 0));
    const sides = [
      { ...noTraffic, routing: "web", side: "web-r1", series: "a", requests: requests ?? 0, latency, inFlight: 2, queued: 1 },
    ];
    const cpuMs = { p: (usedSeconds ?? 0) * release.spec.template.resources.cpuMillis };
    const readings: Readings = {
      cpu: new Map(usedSeconds === null ? [] : [["n1", { atMs: 1_000 * second, cpuMs }]]),
      traffic: requests === null ? [] : [{ entrance: "e1", sides }],
      entrances: ["e1"],
    };
    return meter.advance({ name: "web", sides: [side], isRouted: true }, readings, 1_000 * second, 100);
  };
  expect(advance(1, 100, 1_000)).toBeUndefined();
  expect(advance(2, 100.5, 1_010)).toMatchObject({ cpu: 0.5, requests: 10, slow: 5, open: 3, missing: null });
  expect(advance(3, 0, 1_010)?.missing).toBe("n1 has not told the CPU use of web-r1.0");
  expect(advance(4, 1, null)).toMatchObject({ cpu: 1, missing: "the entrance e1 has not answered" });
  expect(advance(5, 2, 9_000)).toMatchObject({ requests: 0, missing: "the entrance e1 has not answered" });
  expect(advance(6, null, 9_000)?.missing).toMatch(/^n1 /);
  expect(advance(60, 3, 9_000)?.missing).toBe("the leader was held up");
});
