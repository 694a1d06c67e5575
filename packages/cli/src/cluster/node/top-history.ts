/** `aether node top NODE --history`: a sparkline for each measure. */
import { keptMeasureNames, keptMeasures, type KeptMeasure } from "@aether/core/internal/monitoring/telemetry/measures";
import type { Series } from "@aether/core/internal/monitoring/telemetry/routes";
import { clientOf } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { parseSpanFlag } from "../../base/terminal/span.ts";

const bars = "▁▂▃▄▅▆▇█";
const twoWeeksMs = 14 * 86_400_000;
const titleWidth = 16;
const numberWidth = 8;

export const showHistory: Run = async (call, shell) => {
  const given = call.args["node"];
  if (given === undefined) throw usage("the history is of one node", "for example: aether node top n1 --history");
  if (call.switched("watch")) throw usage("--watch does not go with the history", "for charts that move: aether dashboard");
  const lastMs = parseSpanFlag("since", call.text("since") ?? "1h", twoWeeksMs);
  const read = async ({ api }: Connection) => clientOf(api).telemetry.series(await nodeNamed(api, given), { query: { lastMs } });
  const series = await withConnection(call, shell, read);
  shell.out(call.output === "json" ? `${JSON.stringify(series)}\n` : historyText(series, shell.columns ?? 100));
  return exit.done;
};

/** The chart begins at the first sample. Each bar shows the maximum of the steps it covers, scaled to 100 % or to the highest value. */
export function historyText(series: Series, columns: number): string {
  const first = series.times.findIndex((_time, at) => keptMeasureNames.some((name) => series[name][at] !== null));
  if (first < 0) return `no samples of ${series.node} in this time; members record one every 10 s while its agent is connected\n`;
  const width = Math.min(series.times.length - first, Math.max(10, Math.min(120, columns - titleWidth - 3 * numberWidth)));
  const line = (title: string, chart: string, numbers: readonly string[]): string =>
    `${title.padEnd(titleWidth)}${chart.padEnd(width)}${numbers.map((text) => text.padStart(numberWidth)).join("")}\n`;
  const lines = keptMeasureNames.flatMap((name) => {
    const values = series[name].slice(first);
    const known = values.filter((value) => value !== null);
    if (known.length === 0) return [];
    const figures = [known.at(-1) ?? 0, known.reduce((sum, value) => sum + value, 0) / known.length, Math.max(...known)];
    return line(
      keptMeasures[name].title,
      sparkline(values, width, keptMeasures[name].unit === "percent" ? 100 : Math.max(...known)),
      figures.map((value) => valueText(name, value)),
    );
  });
  const from = momentText(series.times[first] ?? 0);
  const to = momentText(series.times.at(-1) ?? 0);
  const step = series.stepMs < 60_000 ? `${series.stepMs / 1_000} s` : `${series.stepMs / 60_000} min`;
  return [
    `${series.node} from ${from} to ${to} UTC, in steps of ${step}\n`,
    line("", "", ["LAST", "MEAN", "MAX"]),
    ...lines,
  ].join("");
}

function sparkline(values: readonly (number | null)[], width: number, top: number): string {
  return Array.from({ length: width }, (_, at) => {
    const from = Math.floor((at * values.length) / width);
    const to = Math.floor(((at + 1) * values.length) / width);
    const known = values.slice(from, to).filter((value) => value !== null);
    return known.length === 0
      ? " "
      : bars[top > 0 ? Math.round(Math.min(1, Math.max(0, ...known) / top) * (bars.length - 1)) : 0];
  }).join("");
}

function valueText(name: KeptMeasure, value: number): string {
  const { unit } = keptMeasures[name];
  return unit === "tasks" ? value.toFixed(2) : `${value.toFixed(1)}${unit === "percent" ? "%" : "°C"}`;
}
