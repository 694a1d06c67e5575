import { guardTexts } from "@aether/core/internal/delivery/routing/guards";
import type { RoutingShown } from "@aether/core/internal/delivery/routing/routes";
import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readRoutings } from "../deploy/targets.ts";
import { noEntrance, readEntrances, warnOf } from "./entrances.ts";
import { routeUrl } from "./url.ts";
import { nameCell } from "@aether/core/internal/workloads/names/words";
import { findingColumn } from "../../base/placement/text.ts";

type Row = RoutingShown & { readonly urls: readonly string[] };

const lines = (texts: readonly string[]): string => texts.join("\n") || "-";

/** The port that the route leads to, and what it asks of visitors. */
function notesOf({ routes, maintenance }: Row, at: number): string {
  const route = routes[at];
  const notes = [
    ...(route?.to === undefined ? [] : [`to ${route.to}`]),
    ...(route === undefined ? [] : guardTexts(route)),
    ...(maintenance === undefined ? [] : ["in maintenance"]),
  ];
  return notes.length === 0 ? "" : ` (${notes.join(", ")})`;
}

const columns = (rows: readonly Row[]): readonly Column<Row>[] => [
  { title: "SERVICE", cell: nameCell(rows, ({ service }) => service) },
  { title: "URL", cell: (row) => lines(row.urls.map((url, at) => url + notesOf(row, at))) },
  { title: "SIDE", cell: ({ sides }) => lines(sides.map(({ name }) => name)) },
  { title: "SHARE", cell: ({ sides }) => lines(sides.map(({ weight }) => `${weight / 100}%`)), right: true },
  { title: "INSTANCES", cell: ({ sides }) => lines(sides.map(({ instances }) => String(instances.length))), right: true },
  { title: "WAITS FOR", cell: ({ behind }) => behind.join(",") || "-", long: "cut" },
  { title: "REVISION", cell: ({ revision }) => String(revision), right: true, wide: true },
  {
    title: "RULES",
    cell: ({ rules }) => lines(rules.map(({ by, name, value, side }) => `${by} ${name}=${value}: ${side}`)),
    wide: true,
  },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
  findingColumn(rows),
];

/** `aether ingress route list`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const [{ index, items }, { entrances }] = await Promise.all([readRoutings(api), readEntrances(api)]);
    const routings = items.map((routing) => ({ ...routing, urls: routing.routes.map((route) => routeUrl(route, entrances)) }));
    const table = renderTable(columns(routings), routings, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, { index, routings }, routings.length === 0 ? "there are no routes" : table);
    if (!entrances.some(({ state }) => state === "serving"))
      shell.err(`warning: ${entrances.length === 0 ? noEntrance : "no entrance serves; see: aether ingress list"}\n`);
    warnOf(entrances, shell);
    return exit.done;
  });
