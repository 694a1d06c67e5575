/** `aether site profile show` and `aether site gate list`. */
import type { RiskClass } from "@aether/core/internal/sites/profile/risk-classes";
import type { ProfilePlan } from "@aether/core/internal/sites/profile/routes";
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

export const deviationLines = (deviations: ProfilePlan["deviations"], heading: string): readonly string[] =>
  deviations.length === 0 ? [] : [`${heading}:`, ...deviations.map(({ key, text }) => `  ${key}: ${text}`)];

export const show: Run = async (call, shell) => {
  const shown = await withConnection(call, shell, ({ api }) => clientOf(api).siteProfile.get());
  const { name, version, digest, by, at, deviations } = shown;
  const lines = [
    `version ${version} of ${name} (${digest}), adopted by ${by} at ${momentText(at)} UTC`,
    ...(deviations.length === 0 ? ["the site matches it"] : deviationLines(deviations, "the site deviates")),
  ];
  if (call.switched("raw")) shell.out(shown.text);
  else printResult(call, shell, shown, lines.map(printable).join("\n"));
  return exit.done;
};

const whoMay: Readonly<Record<RiskClass, string>> = {
  "self-service": "operators, and a tenant's people",
  window: "operators; a tenant's people in a window",
  operator: "operators",
  "two-people": "operators, when two have approved",
  disabled: "nobody",
};

export const listGates: Run = async (call, shell) => {
  const gates = await withConnection(call, shell, ({ api }) => clientOf(api).siteProfile.gates());
  const columns: readonly Column<(typeof gates.operations)[number]>[] = [
    { title: "OPERATION", cell: ({ name }) => name },
    { title: "CLASS", cell: (row) => row.class },
    { title: "WHO MAY START IT", cell: (row) => whoMay[row.class] },
    { title: "WHAT", cell: ({ title }) => title, spare: 1 },
  ];
  const state = gates.opensAt === null ? "one is open now" : `the next opens at ${momentText(gates.opensAt)} UTC`;
  const windows = gates.windows.length === 0 ? "the site has no window" : `windows: ${gates.windows.join("; ")} (${state})`;
  printResult(call, shell, gates, `${renderTable(columns, gates.operations, false, shell.columns)}\n${printable(windows)}`);
  return exit.done;
};
