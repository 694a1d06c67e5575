import { isDeepStrictEqual } from "node:util";
import type { WorkloadShown } from "@aether/core/scheduler/shapes";
import { bytesText } from "@aether/core/text/bytes-text";
import { poll } from "../context/poll.ts";
import { readWorkload } from "../placement/read.ts";
import { causeText, instanceColumns, reasonsText, statusText } from "../placement/text.ts";
import type { Run } from "../shell/command.ts";
import { exit } from "../shell/failure.ts";
import { momentText } from "../shell/moment.ts";
import { clearScreen } from "../shell/screen.ts";
import type { Shell } from "../shell/shell.ts";
import { renderTable, type Column } from "../shell/table.ts";
import { factLines, specFacts } from "./spec-text.ts";
import { withWorkloads } from "./with-workloads.ts";

const earlierShown = 3;

/** `aether workload show NAME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const isRedrawn = call.switched("watch") && shell.outIsTerminal && call.output !== "json";
    for await (const { now, before } of poll(shell, () => readWorkload(api, call.arg("workload")))) {
      const text = call.output === "json" ? `${JSON.stringify(now)}\n` : render(now, shell, call.output === "wide");
      if (isRedrawn) shell.out(clearScreen + text);
      else if (!isDeepStrictEqual(now, before)) shell.out(before === undefined || call.output === "json" ? text : `\n${text}`);
      if (!call.switched("watch")) break;
    }
    return exit.done;
  });

const volumeColumns: readonly Column<WorkloadShown["volumes"][number]>[] = [
  { title: "VOLUME", cell: ({ id, deleting }) => (deleting ? `${id} (being deleted)` : id), long: "cut" },
  { title: "NODE", cell: ({ node }) => node },
  { title: "DRIVER", cell: ({ driver }) => driver },
  { title: "SIZE", cell: ({ sizeBytes }) => bytesText(sizeBytes), right: true },
];

const overdueText = ", overdue: the run before has not ended";

function render(workload: WorkloadShown, shell: Shell, wide: boolean): string {
  const { name, state, ready, desired, waiting, nextRunAt, instances, earlier, volumes } = workload;
  const unenforced = [...new Set(instances.flatMap((instance) => instance.unenforced))];
  const facts = factLines({
    workload: name,
    state: workload.type === "job" || desired === 0 ? state : `${state}, ${ready} of ${desired} ready`,
    ...(waiting && { waiting: reasonsText(waiting), retry: waiting.retry }),
    "last run": state === "scheduled" ? (workload.outcome ?? "") : "",
    "next run": nextRunAt === null ? "" : momentText(nextRunAt) + (workload.overdueSince === undefined ? "" : overdueText),
    revision: String(workload.revision),
    ...specFacts(workload.spec),
  });
  const notes = [
    ...instances.filter((one) => causeText(one) !== "").map((one) => `${one.name} on ${one.node}: ${statusText(one)}\n`),
    ...earlier
      .slice(0, earlierShown)
      .map((one) => `earlier: ${one.name} on ${one.node}, ${momentText(one.since)}, ${statusText(one)}\n`),
    unenforced.length === 0 ? "" : `limits that a node reserves but cannot enforce: ${unenforced.join(", ")}\n`,
  ];
  const table = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string =>
    rows.length === 0 ? "" : renderTable(columns, rows, wide, shell.columns);
  return [facts, table(instanceColumns(shell.paint), instances), table(volumeColumns, volumes), notes.join("")]
    .filter((part) => part !== "")
    .join("\n");
}
