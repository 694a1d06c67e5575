import { keptMeasureNames } from "@aether/core/internal/monitoring/telemetry/measures";
import type { Series } from "@aether/core/internal/monitoring/telemetry/routes";
import { describe, expect, it } from "vitest";
import { historyText } from "./top-history.ts";

const seriesOf = (cpu: readonly (number | null)[]): Series =>
  ({
    ...Object.fromEntries(keptMeasureNames.map((name) => [name, cpu.map(() => null)])),
    node: "n2",
    stepMs: 10_000,
    times: cpu.map((_value, at) => at * 10_000),
    cpu,
  }) as unknown as Series;

describe("a node's history as text", () => {
  it("begins with the first sample, shows gaps, and leaves out what was never measured", () => {
    expect(historyText(seriesOf([null, 0, 35, null, 70, 10]), 80).split("\n")).toEqual([
      "n2 from 1970-01-01 00:00:10 to 1970-01-01 00:00:50 UTC, in steps of 10 s",
      "                         LAST    MEAN     MAX",
      "CPU             ▁▃ ▆▂   10.0%   28.8%   70.0%",
      "",
    ]);
    expect(historyText(seriesOf([null]), 80)).toContain("no samples of n2");
  });

  it("fits two weeks into the terminal, and keeps a short peak", () => {
    const [, , line = ""] = historyText(seriesOf(Array.from({ length: 4_032 }, (_, at) => (at === 2_000 ? 99 : 1))), 80).split(
      "\n",
    );
    expect([line.length, line.match(/█/g)?.length]).toEqual([80, 1]);
  });
});
