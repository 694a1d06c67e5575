/** The seconds to which a database can return, as a picture and as exact times. */
import type { LogShown, RestorableWindow } from "@aether/core/internal/storage/backup/point-in-time/shapes";
import { momentText } from "../../base/terminal/moment.ts";

const columns = 60;
/** A window ends at a whole second. */
const secondMs = 1_000;
/** The repository cannot tell idle time from lost writes, because a node that dies has stored nothing for either. */
const gapLegend =
  "a gap has no copied log: the database was restored or down, was idle before its node was lost, or its log was lost";

/** Empty without a database. `restore` is the command that takes `--at`. `logs` are those that make up the window. */
export function formatWindow(
  window: RestorableWindow | undefined,
  restore: string,
  now: number,
  logs: readonly LogShown[] = [],
): string {
  if (window === undefined) return "";
  const [first] = window;
  const last = window.at(-1);
  if (first === undefined || last === undefined)
    return "no second can be restored yet, only the backups; the log follows about a minute after the first; see: aether database list";

  const end = now - last.until < secondMs ? last.until : now;
  const gaps = window.flatMap(({ until }, index) => {
    const next = window[index + 1]?.from ?? until;
    return next > until ? { from: until, until: next } : [];
  });
  const lines = [...window.map((span) => ({ ...span, label: "any second" })), ...gaps.map((gap) => ({ ...gap, label: "gap" }))]
    .toSorted((a, b) => a.from - b.from || a.until - b.until)
    .map(({ label, from, until }) => `  ${label.padEnd(12)}${momentText(from)} to ${momentText(until)}`);
  const rest = end > last.until ? [{ from: last.until, until: end }] : [];
  const nodes = listNodesWithRest(logs, last.until);
  if (rest.length > 0 && nodes.length > 0) {
    lines[lines.length - 1] = `  any second  ${momentText(last.from)} to now`;
    lines.push(`for a time after ${momentText(last.until)}, a restore first copies the log from ${nodes.join(" and ")}`);
  }
  // The log of a node that is silent or behind may still arrive, so that is no gap.
  const uncopied = nodes.length === 0 ? rest : [];
  lines.push(...uncopied.map(({ from }) => `  not confirmed yet: the time since ${momentText(from)}`));
  const picture = `  [${drawWindow({ from: first.from, until: end }, gaps, uncopied)}] now`;
  const legend = gaps.length === 0 ? [] : [gapLegend];
  return ["restorable window, in UTC:", picture, ...lines, ...legend, `to return to a second: ${restore} --at TIME`].join("\n");
}

/** Empty unless every database can return to each second from `since` until now. */
function listNodesWithRest(logs: readonly LogShown[], since: number): readonly string[] {
  const nodes = logs.flatMap(({ window, restFrom = [] }) => ((window.at(-1)?.from ?? Infinity) <= since ? restFrom : []));
  return nodes.length === logs.length ? [...new Set(nodes)] : [];
}

/** A gap takes at least one column, however short it is. So does the time that is not confirmed yet, which stays blank. */
function drawWindow(whole: RestorableWindow[number], gaps: RestorableWindow, uncopied: RestorableWindow): string {
  const columnMs = Math.max(1, whole.until - whole.from) / columns;
  return Array.from({ length: columns }, (_, column) => {
    const start = whole.from + column * columnMs;
    const touches = (spans: RestorableWindow): boolean =>
      spans.some(({ from, until }) => from < start + columnMs && until > start);
    if (touches(gaps)) return ".";
    return touches(uncopied) ? " " : "#";
  }).join("");
}

/** For an application without a backup, because a database gets its first one alone. Undefined if no second can be restored. */
export function formatWindowAlone(
  window: RestorableWindow | undefined,
  name: string,
  now: number,
  logs: readonly LogShown[] = [],
): string | undefined {
  if (window === undefined || window.length === 0) return undefined;
  const title = `so far ${name} has its database's automatic backup; for one of the whole application: aether app backup create ${name}`;
  return `${title}\n\n${formatWindow(window, `aether app restore ${name}`, now, logs)}`;
}
