/** `aether site list` and `aether site show`. All text of a summary is another cluster's, and is made printable. */
import { matchesList } from "@aether/core/internal/identity/signature/trust";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { SiteListed, SiteShown } from "@aether/core/internal/sites/fleet/routes";
import type { Summary } from "@aether/core/internal/sites/fleet/statement";
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Color, Paint } from "../../base/terminal/shell.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

const worstFirst = ["critical", "unknown", "warning", "healthy"];

export const list: Run = async (call, shell) => {
  const listed = await withConnection(call, shell, ({ api }) => clientOf(api).sites.list({ query: readQuery(call) }));
  const isWanted = ({ name, health }: SiteListed): boolean =>
    matchesList(name, call.args["pattern"] ?? "*") && !(call.switched("unhealthy") && health === "healthy");
  const sites = listed.sites.filter(isWanted);
  const sorted = sites.toSorted((a, b) => worstFirst.indexOf(a.health) - worstFirst.indexOf(b.health));
  const counts = [...Map.groupBy(sorted, ({ health }) => health)].map(([health, some]) => `${some.length} ${health}`);
  const isWide = call.output === "wide";
  const filled = columns(listed.now, shell.paint).filter(({ cell }) => isWide || sorted.some((site) => !/^-?$/.test(cell(site))));
  const table = renderTable(filled, sorted, isWide, shell.columns);
  const left = filled.flatMap(({ title }) => (table.slice(0, table.indexOf("\n")).includes(title) ? [] : title));
  const more = left.length === 0 ? "" : `; -o wide adds ${left.join(", ")}`;
  const none = listed.sites.length === 0 ? "no site reports to this cluster; see: aether site connect --help" : "no site matches";
  const words = sites.length === 0 ? none : `${table}\n${counted(sites.length, "site")}: ${counts.join(", ")}${more}`;
  printResult(call, shell, { ...listed, sites }, words);
  return exit.done;
};

const ageText = (asOf: number | null, now: number): string => {
  if (asOf === null) return "-";
  const ms = Math.max(0, now - asOf);
  return ms < 60_000 ? `${Math.floor(ms / 1_000)}s` : humanDuration(ms);
};

const healthColors: Partial<Record<SiteListed["health"], Color>> = { healthy: "green", critical: "red" };

const operationText = ({ kind, state, done, total }: Summary["operations"][number]): string =>
  `${kind} ${state} ${done}/${total}`;
const profileText = ({ profile }: Summary): string =>
  profile === null
    ? ""
    : `${profile.name} ${profile.version}${profile.deviations > 0 ? `, ${counted(profile.deviations, "deviation")}` : ""}`;
const clockText = ({ clockOffsetMs: ms }: SiteListed): string | undefined =>
  ms === null ? undefined : `its clock is ${spanText(Math.abs(ms))} ${ms > 0 ? "ahead" : "behind"}`;

/** The last summary of a site whose health is unknown is in `site show`. */
const current =
  (cell: (summary: Summary) => string) =>
  ({ health, summary }: SiteListed): string =>
    (health !== "unknown" && summary !== null && printable(cell(summary))) || "-";

const noteOf = (site: SiteListed): string =>
  printable(site.conflict ?? (site.health === "unknown" ? undefined : site.summary?.reasons[0]?.text) ?? clockText(site) ?? "");

const columns = (now: number, paint: Paint): readonly Column<SiteListed>[] => [
  { title: "SITE", cell: ({ name }) => name },
  {
    title: "HEALTH",
    cell: ({ health }) => paint(healthColors[health] ?? "yellow", health),
  },
  { title: "CONTACT", cell: ({ contact }) => contact },
  { title: "AGE", cell: ({ asOf }) => ageText(asOf, now), right: true },
  { title: "PHASE", cell: current(({ phase }) => phase), spare: 2 },
  { title: "NODES", cell: current(({ nodes }) => `${nodes.reachable}/${nodes.total}`), spare: 3 },
  { title: "VERSIONS", cell: ({ summary }) => printable(summary?.versions.join(",") ?? "-") },
  {
    title: "OPERATIONS",
    cell: current(({ operations: [one, ...more] }) =>
      one ? `${operationText(one)}${more.length > 0 ? ` +${more.length}` : ""}` : "",
    ),
  },
  { title: "PROFILE", cell: ({ summary }) => (summary && printable(profileText(summary))) || "-", spare: 4 },
  { title: "NOTE", cell: noteOf, long: "cut", narrowsFirst: true, spare: 1 },
];

export const show: Run = async (call, shell) => {
  const name = call.args["name"];
  const query = readQuery(call);
  if (name !== undefined) {
    const site = await withConnection(call, shell, ({ api }) => clientOf(api).sites.get(name, { query }));
    printResult(call, shell, site, siteLines(site).map(printable).join("\n"));
    return exit.done;
  }
  const hub = await withConnection(call, shell, ({ api }) => clientOf(api).siteHub.get({ query }));
  const state = `hub ${hub.addresses.join(", ")}: ${hub.state} since ${momentText(hub.since)} UTC`;
  printResult(call, shell, hub, hub.fault === "" ? state : `${state}\n${printable(hub.fault)}`);
  return exit.done;
};

function siteLines(site: SiteShown): readonly string[] {
  const { name, health, contact, asOf, now, conflict, summary, actions, clusterId, auditHead } = site;
  const facts = summary && {
    health: summary.health,
    phase: summary.phase,
    nodes: `${summary.nodes.reachable} of ${summary.nodes.total} reachable`,
    versions: summary.versions.join(", "),
    profile: profileText(summary) || "none",
    cluster: `${clusterId}, at entry ${auditHead?.index} (${auditHead?.chain.slice(0, 16)})`,
  };
  return [
    `${name}: ${health}, ${contact === "file" ? "reports by file" : contact}`,
    ...[conflict ?? [], clockText(site) ?? []].flat(),
    "",
    asOf === null ? "it has not reported yet" : `its summary of ${momentText(asOf)} UTC, ${ageText(asOf, now)} ago:`,
    ...Object.entries(facts ?? {}).map(([key, value]) => `  ${key.padEnd(10)}${value}`),
    ...(summary?.reasons ?? []).map(({ severity, text }) => `  ${severity.padEnd(9)} ${text}`),
    ...(summary?.operations ?? []).map((one) => `  operation ${one.id}, ${operationText(one)}: ${one.title}`),
    "",
    "the hub cannot change a site; with your own access to it:",
    ...actions.map(({ about, command }) => `  ${command}   # ${about}`),
  ];
}
