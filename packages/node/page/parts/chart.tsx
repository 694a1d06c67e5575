/** Figures over time, and the choice of how far back. */
import { useEffect, useRef, useState } from "preact/hooks";
import { clockText } from "../data/clock.ts";
import { setFilter } from "../data/navigation.ts";
import { state } from "../data/state.ts";
import { numberText } from "../text/words.ts";
import { Choice } from "./basics.tsx";
import type { Plot } from "./plot.ts";

const minutesOf = { "15m": 15, "2h": 119, "1d": 1_440, "14d": 20_160 };
type Range = keyof typeof minutesOf;

/** The filter `range` of the address, how often it is worth reading again, and the buttons that set it. */
export function chosenRange(options: readonly Range[] = ["15m", "2h", "1d"]) {
  const range = options.find((each) => each === state.place.query["range"]) ?? "15m";
  return {
    lastMs: 60_000 * minutesOf[range],
    maxAgeMs: minutesOf[range] < 120 ? 10_000 : 300_000,
    choice: <Choice label="Range" options={options} value={range} onChoose={(next) => setFilter("range", next)} />,
  };
}

export interface Line {
  readonly name?: string;
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  /** It follows each number. */
  readonly unit: string;
  /** The least that the scale reaches. */
  readonly top: number;
  readonly series: { readonly stepMs: number; readonly times: readonly number[] };
  /** Each has a value for each of the times. Several have a legend. */
  readonly lines: readonly Line[];
  /** The chart begins with the first of these values, and not of its own, so that it has the times of the charts beside it. */
  readonly beginsWith?: Line["values"];
}

export const hasValues = ({ values }: Line): boolean => values.some((value) => value !== null);

export function Chart({ title, unit, top, series, lines, beginsWith }: ChartProps) {
  const isKnown = (_time: number, at: number): boolean => lines.some(({ values }) => values[at] != null);
  // The few samples of something young fill the chart.
  const begin = beginsWith?.findIndex((value) => value !== null) ?? series.times.findIndex(isKnown);
  const first = Math.max(0, Math.min(series.times.length - 12, begin));
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<(Plot & { readonly lines: number }) | "failed" | null>(null);
  const [pointed, onPoint] = useState<number | null>(null);
  useEffect(() => {
    const options = { lines: lines.length, top, isUtc: state.isUtc, timeText: clockText, onPoint };
    const made = import("./plot.ts").then((module) => box.current && { ...module.plot(box.current, options), ...options });
    made.then(setPlot, () => setPlot("failed"));
    return () => void made.then((old) => old?.end(), Boolean);
  }, [state.isDark, state.isUtc, lines.length, top]);
  useEffect(() => {
    const values = lines.map((line) => line.values.slice(first));
    if (plot !== "failed" && plot?.lines === lines.length) plot.show(series.times.slice(first), values);
  }, [plot, series]);
  const last = series.times.findLastIndex(isKnown);
  const at = pointed === null ? last : first + pointed;
  const isOld = last >= 0 && series.times.length - 1 - last > 3;
  const moment = clockText(series.times[at] ?? 0).slice(5);
  const text = (value: number | null | undefined): string => (value == null ? "no sample" : numberText(value) + unit);
  // The newest step may not have reached every line yet.
  const valueOf = ({ values }: Line) => values[at] ?? (pointed === null ? values[at - 1] : null);
  const highest = Math.max(...lines.map(({ values }) => Math.max(...values.map(Number))));
  return (
    <figure>
      <figcaption>
        {title} <span class="quiet">{pointed === null ? isOld && `until ${moment}` : moment}</span>{" "}
        {lines.length === 1 && <b>{text(valueOf(lines[0]!))}</b>}
      </figcaption>
      <div ref={box} role="img" aria-label={`${title} over time, at most ${text(highest)}`} />
      {lines.length > 1 && (
        <ul class="key">
          {lines.map((line, place) => (
            <li key={place}>
              {line.name} <b>{text(valueOf(line))}</b>
            </li>
          ))}
        </ul>
      )}
      {plot === "failed" && <p class="quiet">Load the page again to draw this chart.</p>}
    </figure>
  );
}
