import type { DeploymentSummary } from "@aether/core/internal/delivery/application/shapes";
import { splitsVisitors } from "@aether/core/internal/delivery/application/traffic-split";
import { withConnection } from "../../base/context/connection.ts";
import type { Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Paint } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readDeployments, readServices, servicesNamed } from "./targets.ts";
import { paintState, percent } from "./text.ts";
import { nameCell } from "@aether/core/internal/workloads/names/words";

/** `aether app history [NAME]`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const deployments = await chosen(api, call);
    const room = shell.outIsTerminal ? shell.columns : Infinity;
    if (call.output === "json") shell.out(`${JSON.stringify({ deployments })}\n`);
    else if (deployments.length === 0) shell.out("there are no deployments; see: aether deploy --help\n");
    else shell.out(renderTable(columns(deployments, shell.paint), deployments, call.output === "wide", room));
    return exit.done;
  });

async function chosen(api: Api, call: Invocation): Promise<readonly DeploymentSummary[]> {
  if (call.args["name"] === undefined) return readDeployments(api);
  const names = servicesNamed(await readServices(api), call.args["name"]).map(({ name }) => name);
  return (await readDeployments(api, names.length === 1 ? names[0] : undefined)).filter(({ service }) => names.includes(service));
}

const columns = (rows: readonly DeploymentSummary[], paint: Paint): readonly Column<DeploymentSummary>[] => [
  { title: "ID", cell: nameCell(rows, ({ id }) => id) },
  { title: "APPLICATION", cell: ({ application }) => application, wide: true },
  { title: "VERSION", cell: ({ version }) => printable(version) || "-" },
  { title: "STRATEGY", cell: ({ cause, strategy }) => (cause === "deploy" ? strategy : cause), spare: 2 },
  { title: "STATE", cell: ({ state }) => paintState(state, paint) },
  { title: "SHARE", cell: (one) => (splitsVisitors(one) ? percent(one.split) : "-"), right: true, wide: true },
  { title: "REQUESTED", cell: ({ requestedAt }) => momentText(requestedAt) },
  { title: "BY", cell: ({ by }) => by, spare: 1 },
  { title: "REASON", cell: formatReason, long: "wrap" },
];

export function formatReason({
  reason,
  returnsTo,
  changed,
}: Pick<DeploymentSummary, "reason" | "returnsTo" | "changed">): string {
  if (reason !== "") return printable(reason);
  if (returnsTo !== undefined) return `back to release ${returnsTo}`;
  return changed === undefined ? "" : `changed ${printable(changed)}`;
}
