import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { runWithApi } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { changeLines, poll } from "../../base/context/poll.ts";
import { ageText } from "../../base/placement/text.ts";
import type { Run } from "../../base/terminal/command.ts";
import { printResult } from "../../base/terminal/result.ts";
import { clearScreen, rowsOnScreen } from "../../base/terminal/screen.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { fencesRoute } from "./api.ts";
import { renderAlarms } from "./text.ts";

const columns: readonly Column<FenceShown>[] = [
  { title: "NODE", cell: ({ node }) => node },
  { title: "STATE", cell: ({ state }) => state },
  { title: "SINCE", cell: ({ since }) => (since === null ? "-" : ageText(since)), right: true },
  { title: "CAUSE", cell: ({ cause }) => cause ?? "-", wide: true },
  { title: "POOL", cell: ({ pool }) => pool ?? "-", wide: true },
  { title: "WAITING", cell: ({ instances }) => String(instances.length), right: true },
  { title: "STATUS", cell: ({ status }) => status, long: "cut" },
  { title: "NEXT", cell: ({ next }) => next?.command ?? "", wide: true },
];

/** `aether fence list`. */
export const run: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const read = () =>
      allItems(api, fencesRoute, { where: { closed: String(call.switched("closed")) }, stale: call.switched("stale") });
    const render = (fences: readonly FenceShown[], lines = Infinity): string => {
      if (fences.length === 0) return "no fence is open";
      const alarms = renderAlarms(fences, shell.paint);
      const room = Math.max(1, lines - alarms.split("\n").length);
      const shown = fences.toSorted((a, b) => Number(b.needsPerson) - Number(a.needsPerson)).slice(0, room);
      const hidden = fences.length > room ? `${fences.length - room} not shown` : "";
      return `${renderTable(columns, shown, call.output === "wide", shell.columns)}${hidden}\n${alarms}`.trimEnd();
    };
    if (!call.switched("watch")) {
      const { index, items } = await read();
      return printResult(call, shell, { index, fences: items }, render(items));
    }
    for await (const { now, before = [] } of poll(shell, async () => (await read()).items)) {
      if (call.output !== "json" && shell.outIsTerminal) shell.out(`${clearScreen}${render(now, rowsOnScreen(shell))}\n`);
      else shell.out(changeLines(before, now, ({ node, state, status }) => [node, state, status], call.output === "json"));
    }
  });
