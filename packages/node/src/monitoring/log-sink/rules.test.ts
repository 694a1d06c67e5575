import { logSink, logSinkGrant } from "@aether/core/internal/monitoring/log-sink/log-sink";
import { logSinks } from "@aether/core/internal/monitoring/log-sink/state";
import { expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";

const specWith = (value: string) => ({
  spec: { target: { type: "otlp", url: "https://logs.example/", headers: [{ name: "authorization", value }] }, maxLagMs: 5_000 },
});
const sink = specWith("${secrets:log-sinks/token#value}");

it("only an admin aims or removes a sink, also without signers", () => {
  const market = new Market("a");
  market.must("SetLogSink", "central", sink);
  for (const name of ["git:fleet", "ann@shop"])
    for (const command of [
      { type: "SetLogSink", id: "other", ...sink },
      { type: "RemoveLogSink", id: "central" },
    ])
      expect(market.try(command, { name, role: "operator" })).toMatchObject({ rejection: { reason: "forbidden" } });
});

it("gives agents the sink's secret, and can name none outside its folder", () => {
  const market = new Market("a");
  market.must("SetLogSink", "central", sink);
  expect(["a", "stranger"].map((node) => logSinkGrant.pathsFor(market.world, node))).toEqual([["log-sinks/token"], []]);
  for (const path of ["db/password", "log-sinks/../db/password", "tenants/shop/log-sinks/token"])
    expect(() => market.must("SetLogSink", "other", specWith(`\${secrets:${path}}`))).toThrow("a reference such as");
});

it("raises its alerts by what agents report of this very sink", () => {
  const market = new Market("a");
  market.must("SetLogSink", "central", sink);
  const { row } = market.world.get(logSinks, "central")!;
  const findings = () => logSink.conditions?.map(({ check }) => check(row, "central", market.world, 0));
  const trouble = { name: "central", created: row.created, state: "lagging", fault: "it answers 503", hasGap: true };
  expect(findings()).toEqual([null, null]);
  market.reportAgent("a", { level: 7, logSinks: [trouble] });
  expect(findings()).toMatchObject([{ summary: "the log sink central lags: it answers 503" }, { summary: expect.any(String) }]);
  market.reportAgent("a", { level: 7, logSinks: [{ ...trouble, created: 1 }] });
  expect(findings()).toEqual([null, null]);
});
