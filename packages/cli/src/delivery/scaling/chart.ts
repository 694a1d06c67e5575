/** The instances needed in the last two hours, and the forecast beside them. */
import { horizonMinutes } from "@aether/core/internal/delivery/scaling/history";

const rows = 6;
const gutter = 6;
const eighths = " ▁▂▃▄▅▆▇█";

/** Draws a bar chart; each column shows the maximum of the minutes that it covers. Returns no lines if there is no data yet. */
export function chart(past: readonly (number | null)[], forecast: readonly number[], columns = 80): readonly string[] {
  if (past.every((need) => need === null)) return [];
  const perColumn = Math.max(2, Math.ceil((past.length + horizonMinutes) / Math.max(30, columns - gutter - 3)));
  const ahead =
    forecast.length === 0
      ? []
      : Array.from({ length: horizonMinutes }, (_, at) => forecast[Math.floor((at * forecast.length) / horizonMinutes)] ?? 0);
  const before = inColumns(past, perColumn);
  const after = inColumns(ahead, perColumn);
  const top = Math.max(1, Math.ceil(Math.max(...before, ...after)));
  const lines = Array.from({ length: rows }, (_, fromTop) => {
    const floor = rows - 1 - fromTop;
    const filled = (need: number): number => Math.min(8, Math.max(0, Math.round(8 * ((need / top) * rows - floor))));
    const known = before.map((need) => {
      if (need < 0) return floor === 0 ? "·" : " ";
      return eighths[Math.max(floor === 0 ? 1 : 0, filled(need))];
    });
    const label = axisLabel(floor, top);
    return `${label.padStart(gutter - 2)} │${known.join("")}│${after.map((need) => (filled(need) >= 4 ? "░" : " ")).join("")}`.trimEnd();
  });
  const axis = `${" ".repeat(gutter)}${"-2h".padEnd(before.length - 1)}now${after.length === 0 ? "" : " +15m".padStart(after.length - 1)}`;
  return ["instances needed", ...lines, axis];
}

/** Only the highest and the lowest row have a label. `floor` counts rows from the bottom. */
function axisLabel(floor: number, top: number): string {
  if (floor === rows - 1) return String(top);
  return floor === 0 ? "0" : "";
}

/** The maximum of each group of `perColumn` minutes; -1 for a group without data. */
const inColumns = (needs: readonly (number | null)[], perColumn: number): readonly number[] =>
  Array.from({ length: Math.ceil(needs.length / perColumn) }, (_, at) =>
    Math.max(...needs.slice(at * perColumn, (at + 1) * perColumn).map((need) => need ?? -1)),
  );
