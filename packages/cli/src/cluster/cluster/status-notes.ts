/** What an operator should know beside the table, each with its cause: a line of `aether cluster status`. */
import { isOutOfDate, outOfDateHint } from "../../base/context/https-api.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import type { ClusterView } from "../../base/members/members.ts";

/** A member in one of these states gets no note that it is unreachable: the leader heard it a moment ago, but its process has ended since. */
const endedStates = new Set<string | null>(["ended by itself", "stopped"]);

/** Lines that each end in a newline, or "". */
export function renderNotes(view: Pick<ClusterView, "leader" | "members" | "clocks">, paint: Shell["paint"]): string {
  const { leader, members, clocks } = view;
  const unreached = members.flatMap(({ name, state, unreached: cut }) =>
    cut === undefined || endedStates.has(state)
      ? []
      : [`${name} GETS NO ENTRIES: ${leader} hears it and cannot connect to it at ${cut.address} (${cut.why})`],
  );
  const { logAheadMs = 0, wrong = [] } = clocks ?? {};
  const ahead =
    `LOG TIME IS ${humanDuration(logAheadMs)} AHEAD: schedules wait, and a restore takes --at-index, not --at. ` +
    "Once all clocks are right: aether cluster repair-time";
  const off = wrong.map(({ node, aheadMs }) => {
    const by = `${humanDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"}`;
    return `THE CLOCK OF ${node} IS ${by} the others': set it, and keep it right with NTP`;
  });
  const invalid = members.filter(({ silence }) => isOutOfDate(silence ?? "")).map(({ name }) => name);
  const dates = invalid.length === 0 ? [] : [`CERTIFICATE NOT VALID NOW at ${invalid.join(", ")}: ${outOfDateHint}`];
  const lines = [...dates, ...unreached, ...(logAheadMs === 0 ? [] : [ahead]), ...off];
  return lines.map((line) => `${paint("red", line)}\n`).join("");
}
