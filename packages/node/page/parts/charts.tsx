/** A node's telemetry over time. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { KeptMeasure } from "@aether/core/internal/monitoring/telemetry/measures";
import type { Series } from "@aether/core/internal/monitoring/telemetry/routes";
import { useEffect, useRef, useState } from "preact/hooks";
import { setFilter } from "../data/navigation.ts";
import { isPast, shown, state } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import { withQuery } from "../text/place.ts";
import { momentText, numberText } from "../text/words.ts";
import { Card, Choice, Empty, Loaded } from "./basics.tsx";
import type { Plot } from "./plot.ts";

const loadPlot = () => import("./plot.ts");

const minutesOf = new Map([
  ["15m", 15],
  ["2h", 119],
  ["1d", 1_440],
  ["14d", 20_160],
]);

/** Title, unit, and the least that the scale reaches. */
const measures: Readonly<Record<KeptMeasure, readonly [string, string, number]>> = {
  cpu: ["CPU", "%", 100],
  memory: ["Memory", "%", 100],
  disk: ["Fullest disk", "%", 100],
  load: ["Load", "", 1],
  temperature: ["Hottest sensor", " °C", 100],
  cpuPressure: ["CPU pressure", "%", 10],
  memoryPressure: ["Memory pressure", "%", 10],
  ioPressure: ["I/O pressure", "%", 10],
};

export function Charts({ node }: { readonly node: string }) {
  const range = [...minutesOf.keys()].find((each) => each === state.place.query["range"]) ?? "15m";
  const minutes = minutesOf.get(range)!;
  const path = withQuery(apiPaths.telemetry.series(node), { lastMs: minutes * 60_000, to: isPast() ? shown().now : null });
  const read = useRead<Series>(path, { maxAgeMs: minutes < 120 ? 10_000 : 300_000 });
  const choice = (
    <Choice label="Range" options={[...minutesOf.keys()]} value={range} onChoose={(next) => setFilter("range", next)} />
  );
  return (
    <Card title="Telemetry" tools={choice}>
      <Loaded read={read}>
        {(series) => {
          const known = (Object.keys(measures) as KeptMeasure[]).filter((measure) =>
            series[measure].some((value) => value !== null),
          );
          if (known.length === 0) return <Empty>No samples in this range. A running agent sends one every 10 seconds.</Empty>;
          return (
            <div class="charts">
              {known.map((measure) => (
                <Chart key={measure} series={series} measure={measure} />
              ))}
            </div>
          );
        }}
      </Loaded>
    </Card>
  );
}

function Chart({ series, measure }: { readonly series: Series; readonly measure: KeptMeasure }) {
  const [title, unit, top] = measures[measure];
  // A young node's few samples fill the chart.
  const first = Math.max(
    0,
    Math.min(
      series.times.length - 12,
      series[measure].findIndex((value) => value !== null),
    ),
  );
  const [times, values] = [series.times.slice(first), series[measure].slice(first)];
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<Plot | "failed" | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  useEffect(() => {
    const made = loadPlot().then((module) => box.current && module.plot(box.current, top, setPointed));
    made.then(setPlot, () => setPlot("failed"));
    return () => void made.then((old) => old?.end(), Boolean);
  }, [state.isDark]);
  useEffect(() => (plot === "failed" ? undefined : plot?.show(times, values)), [plot, series]);
  const text = (value: number | null | undefined): string => (value == null ? "no sample" : numberText(value) + unit);
  const last = values.findLastIndex((value) => value !== null);
  const at = pointed ?? last;
  const isOld = (times.at(-1) ?? 0) - times[last]! > 3 * series.stepMs;
  return (
    <figure>
      <figcaption>
        {title} <span class="quiet">{(pointed !== null || isOld) && momentText(times[at] ?? 0).slice(5)}</span>{" "}
        <b>{text(values[at])}</b>
      </figcaption>
      <div ref={box} role="img" aria-label={`${title} over time, at most ${text(Math.max(...values.map(Number)))}`} />
      {plot === "failed" && <p class="quiet">Load the page again to draw this chart.</p>}
    </figure>
  );
}
