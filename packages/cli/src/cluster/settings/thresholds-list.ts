/** `aether alert threshold list`: the six settings, then those of groups and single nodes. */
import { thresholdOf, thresholds } from "@aether/core/internal/cluster/setting/thresholds";
import type { ThresholdList } from "@aether/core/internal/monitoring/threshold/routes";
import { withAlerts } from "../../monitoring/alerts/with-alerts.ts";
import { clientOf, type Api, type SettingAnswer } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { listItems } from "../../base/context/list-items.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { settingsRoute } from "./setting.ts";
import { settingsPrinter } from "./table.ts";

const columns: readonly Column<ThresholdList["thresholds"][number]>[] = [
  { title: "KEY", cell: ({ key }) => key },
  { title: "VALUE", cell: ({ value }) => String(value) },
  { title: "SET FOR", cell: ({ scope }) => printable(scope ?? "all") },
];

const ofNode = withAlerts(async (api, call, shell) => {
  const answer = await clientOf(api).thresholds.ofNode(call.text("node") ?? "", { query: readQuery(call) });
  printResult(call, shell, answer, renderTable(columns, answer.thresholds).trimEnd());
  return exit.done;
});

export const run: Run = async (call, shell) => {
  if (call.text("node") !== undefined) return ofNode(call, shell);
  const connection = await connect(call, shell);
  const { index, settings, scoped } = await read(connection.api, call).finally(() => connection.close());
  if (call.output === "json") {
    printResult(call, shell, { index, settings, ...(scoped.length > 0 && { scoped }) }, "");
    return exit.done;
  }
  const printer = settingsPrinter(shell, call.output, index);
  for (const setting of settings) printer.add(setting);
  printer.end();
  if (scoped.length > 0) shell.out(`\n${renderTable(columns, scoped)}`);
  return exit.done;
};

/** Each pair (`cpu_…`) is read at once, and no other settings are. */
async function read(api: Api, call: Invocation) {
  const settings: SettingAnswer[] = [];
  let index: number | undefined;
  for (const prefix of new Set(thresholds.map(({ key, level }) => key.slice(0, -level.length)).toSorted())) {
    for await (const page of listItems(api, settingsRoute, { prefix, stale: call.switched("stale") })) {
      index ??= page.index;
      settings.push(...page.items.filter(({ key }) => thresholdOf(key) !== undefined));
    }
  }
  const scoped = await clientOf(api).thresholds.list({ query: readQuery(call) });
  return { index: index ?? 0, settings, scoped: scoped.thresholds };
}
