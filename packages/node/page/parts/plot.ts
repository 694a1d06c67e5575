/** uPlot is as large as the first screen, so this file is loaded after that. What it shared with the rest would cost a request. */
import uPlot from "uplot";

export interface Plot {
  /** Unix milliseconds, and the values of each line. */
  show(times: readonly number[], lines: readonly (readonly (number | null)[])[]): void;
  end(): void;
}

export interface PlotOptions {
  readonly lines: number;
  /** The least that the scale reaches. */
  readonly top: number;
  readonly isUtc: boolean;
  /** "2026-11-21 13:01:07". */
  readonly timeText: (at: number) => string;
  /** Gets the place of the sample under the pointer. */
  readonly onPoint: (at: number | null) => void;
}

const height = 120;
/** The style sheet has so many `--line-N`. Further lines are dashed. */
const colours = 5;

export function plot(box: HTMLElement, { lines, top, isUtc, timeText, onPoint }: PlotOptions): Plot {
  const style = getComputedStyle(box);
  const colour = (name: string): string => style.getPropertyValue(name);
  const axis = { stroke: colour("--quiet"), font: `11px ${style.fontFamily}`, ticks: { show: false }, gap: 4 };
  const tickText = (at: number, stepMs: number): string =>
    stepMs >= 86_400_000 ? timeText(at).slice(5, 10) : timeText(at).slice(11, stepMs < 60_000 ? 19 : 16);
  const chart = new uPlot(
    {
      width: box.clientWidth,
      height,
      ms: 1,
      ...(isUtc && { tzDate: (at: number) => uPlot.tzDate(new Date(at), "Etc/UTC") }),
      // A label of time is centred on its tick, which may be at the right edge.
      padding: [8, 28, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false } },
      scales: { y: { range: (_chart, _min, max) => [0, Math.max(top, max)] } },
      axes: [
        {
          ...axis,
          size: 22,
          space: 70,
          grid: { show: false },
          values: (_chart, ticks, _axis, _space, step) => ticks.map((at) => tickText(at, step)),
        },
        { ...axis, size: 44, space: 28, grid: { stroke: colour("--line"), width: 1 } },
      ],
      series: [
        {},
        ...Array.from({ length: lines }, (_, at) => ({
          stroke: colour(`--line-${at % colours}`),
          ...(lines === 1 && { fill: colour("--accent-wash") }),
          ...(at >= colours && { dash: [6, 4] }),
          width: 1.5,
          points: { size: 3, filter: lonePoints },
        })),
      ],
      hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    },
    [[], ...Array.from({ length: lines }, () => [])],
    box,
  );
  const observer = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height }));
  observer.observe(box);
  return {
    show: (times, values) => chart.setData([[...times], ...values.map((line) => [...line])]),
    end() {
      observer.disconnect();
      chart.destroy();
    },
  };
}

/** A sample between two gaps makes no line. */
function lonePoints({ data }: uPlot, line: number): number[] {
  const values = Array.from(data[line] ?? []);
  return values.flatMap((value, at) => (value != null && values[at - 1] == null && values[at + 1] == null ? [at] : []));
}
