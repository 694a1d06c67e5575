/** Scaling on one real cluster of three: load on processes and through an entrance, models, and a leader's death. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { historyMinutes, minuteOf } from "@aether/core/internal/delivery/scaling/history";
import { onnxFile, repeatingModel } from "@aether/core/internal/delivery/scaling/testing/onnx-file";
import { ScalingSite } from "./testing/site.ts";

const site = new ScalingSite(3);
const quick = '[scaling]\nmax_instances = 2\nstable_window = "3s"\npanic_window = "2s"\ncool_down = "1s"\n';
const patiently = { timeout: 400_000 };

beforeAll(() => site.form(), 300_000);
afterAll(() => site.stop(), 120_000);

it("a model that cannot run is refused by the operator's name, as a file and as an artifact", patiently, async () => {
  writeFileSync(site.at("deep.onnx"), onnxFile({ nodes: [["LSTM", "y", "x"]] }));
  await site.aether("artifact", "upload", site.at("deep.onnx"), "--name", "deep");
  for (const model of ["./deep.onnx", "deep"]) {
    const { code, stderr } = await site.deploy(`${quick}model = "${model}"\n${site.worker}`);
    expect([code, stderr]).toEqual([2, expect.stringMatching(/the model deep\S* uses LSTM, which Aether cannot run/)]);
  }
});

it("follows CPU and open requests up and down, and the log tells why", patiently, async () => {
  expect(await site.deploy(`${quick}${site.web}${site.worker}`)).toMatchObject({ code: 0 });
  writeFileSync(site.at("busy"), "");
  const endLoad = site.load(12);
  await site.until("worker", "a second worker", ({ total }) => total === 2).finally(() => rmSync(site.at("busy")));
  await site.until("web", "a second web is ready", ({ live }) => live?.ready === 2 && live.rule === "ceiling");
  await endLoad();
  for (const name of ["worker", "web"]) await site.until(name, `${name} is at its floor`, ({ total }) => total === 1);
  expect(await site.aether("cluster", "history", "app-service/worker", "-o", "json")).toMatch(
    /"cpu(?: panic)?: \d+% on each of [\d.]+ ready over \ds, target 70%, need [\d.]+"/,
  );
  expect(await site.aether("cluster", "history", "app-service/web", "-o", "json")).toMatch(
    /"queue(?: panic)?: [\d.]+ open on each of [\d.]+ ready over \ds, target 2.8 open, need [\d.]+"/,
  );
});

it("a forecast acts by the history, which outlasts the leader", patiently, async () => {
  const { leader } = await site.operator.json<{ leader: string }>("cluster", "status");
  const folder = join(site.operator.clusterFolder, "nodes", leader, "data/scaling");
  // It reaches some minutes ahead, so that it is fresh however long this takes.
  const from = minuteOf(Date.now()) + 10 - historyMinutes;
  mkdirSync(folder, { recursive: true });
  // The bursts begin at noon, so a lower target would pay for a second instance all morning.
  const needs = Array.from({ length: historyMinutes }, (_, at) => (at > 800 && at % 5 === 0 ? 1.8 : 0.5));
  writeFileSync(site.at("repeat.onnx"), repeatingModel());
  writeFileSync(join(folder, "tidal.json"), JSON.stringify({ from, needs }));
  const tidal = `${site.worker.replace("worker", "tidal")}scaling.model = "./repeat.onnx"\n`;
  expect(await site.deploy(`${quick}${tidal}`)).toMatchObject({ code: 0 });
  const { scaled } = await site.until("tidal", "the forecast adds one", ({ total }) => total === 2);
  expect(scaled?.cause).toBe("forecast: the next 15 minutes need up to 1.8");

  await site.operator.killMember(leader);
  expect(await site.until("tidal", "the next leader forecasts", ({ live }) => live?.forecast.state === "acting")).toMatchObject({
    scaled,
    live: { forecast: { record: { instances: expect.closeTo(1.5, 1) as number } } },
  });
  const text = await site.aether("app", "autoscale", "tidal");
  expect(text).toMatch(
    /up to 1.8 instances in the next 15 minutes; in use.*repeat.onnx\)\nlast day +with the forecast: +1.5 instances[^]*█│░/,
  );
});
