/** uPlot is half of the page's JavaScript, so this file is loaded after the first screen. What it shared with the rest would cost a request. */
import uPlot from "uplot";

export interface Plot {
  /** Unix milliseconds. */
  show(times: readonly number[], values: readonly (number | null)[]): void;
  end(): void;
}

const height = 120;

/** `onPoint` gets the place of the sample under the pointer. */
export function plot(box: HTMLElement, top: number, onPoint: (at: number | null) => void): Plot {
  const style = getComputedStyle(box);
  const colour = (name: string): string => style.getPropertyValue(name);
  const axis = { stroke: colour("--quiet"), font: `11px ${style.fontFamily}`, ticks: { show: false }, gap: 4 };
  const chart = new uPlot(
    {
      width: box.clientWidth,
      height,
      ms: 1,
      tzDate: (at) => uPlot.tzDate(new Date(at), "Etc/UTC"),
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
        { ...axis, size: 34, space: 28, grid: { stroke: colour("--line"), width: 1 } },
      ],
      series: [
        {},
        { stroke: colour("--accent"), fill: colour("--accent-wash"), width: 1.5, points: { size: 3, filter: lonePoints } },
      ],
      hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    },
    [[], []],
    box,
  );
  const observer = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height }));
  observer.observe(box);
  return {
    show: (times, values) => chart.setData([[...times], [...values]]),
    end() {
      observer.disconnect();
      chart.destroy();
    },
  };
}

function tickText(at: number, stepMs: number): string {
  const text = new Date(at).toISOString();
  return stepMs >= 86_400_000 ? text.slice(5, 10) : text.slice(11, stepMs < 60_000 ? 19 : 16);
}

/** A sample between two gaps makes no line. */
const lonePoints = ({ data: [, values = []] }: uPlot): number[] =>
  Array.from(values).flatMap((value, at) => (value != null && values[at - 1] == null && values[at + 1] == null ? [at] : []));
