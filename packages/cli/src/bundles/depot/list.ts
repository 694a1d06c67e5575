import type { RoleBundleSummary } from "@aether/core/internal/bundles/catalogue/routes";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { clientOf } from "../../base/context/api.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withDepot } from "./with-depot.ts";

/** `aether bundle list [ROLE]`. */
export const run: Run = (call, shell) =>
  withDepot(call, shell, async ({ api }) => {
    const only = call.args["role"];
    const { index, bundles: all } = await clientOf(api).roleBundles.list();
    const bundles = all.filter(({ role }) => only === undefined || role === only);
    if (call.output === "json") shell.out(`${JSON.stringify({ index, bundles })}\n`);
    else if (bundles.length > 0) shell.out(renderTable(columns, bundles, call.output === "wide", shell.columns));
    else shell.err(`no role bundles${only === undefined ? "" : " of this role"}; to add one: aether bundle push FILE\n`);
  });

const columns: readonly Column<RoleBundleSummary>[] = [
  { title: "ROLE", cell: ({ role }) => role },
  { title: "VERSION", cell: ({ version }) => printable(version) },
  { title: "SEQUENCE", cell: ({ sequence }) => String(sequence), right: true },
  { title: "SIZE", cell: ({ bytes }) => bytesText(bytes), right: true },
  { title: "NODES", cell: ({ nodes }) => String(nodes), right: true },
  { title: "ID", cell: ({ id }) => shortDigest(id), spare: 1 },
  { title: "PUSHED (UTC)", cell: ({ pushed }) => momentText(pushed), spare: 2 },
  { title: "BY", cell: ({ by }) => printable(by), wide: true },
  { title: "FOR", cell: ({ platform }) => printable(platform), wide: true },
];
