import type { RolloutAnswer } from "@aether/core/internal/maintenance/rollout/show";
import type { Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { chooseDeployment, readRollout } from "./api.ts";

const columns: readonly Column<RolloutAnswer["history"][number]>[] = [
  { title: "ROLLOUT", cell: ({ operation }) => operation },
  { title: "STARTED", cell: ({ at }) => momentText(at) },
  { title: "BY", cell: ({ by }) => printable(by), spare: 1 },
  { title: "SYSTEM", cell: ({ direction, label }) => printable(direction === "back" ? `back from ${label}` : label) },
  { title: "END", cell: ({ end }) => end ?? "under way" },
  { title: "DONE", cell: ({ end, done, total }) => `${end === null ? "-" : done}/${total}`, right: true },
  { title: "WHY", cell: ({ why }) => printable(why), long: "cut" },
];

/** `aether rollout history [DEPLOYMENT]`. */
export const run: Run = (call, shell) => runWithApi(call, shell, (api) => printHistory(api, call, shell));

export async function printHistory(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const { name, history } = await readRollout(api, await chooseDeployment(api, call));
  const table = renderTable(columns, history, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, { deployment: name, history }, history.length === 0 ? `${name} has had no rollout` : table);
}
