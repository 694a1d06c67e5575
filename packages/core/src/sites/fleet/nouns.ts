/** The nouns `site` and `site-report` (docs/internals/sites.md). */
import type { Finding } from "../../kernel/condition.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { reportRules, siteRules } from "./decide.ts";
import { reportEvents, SiteIdentity, SiteRemoved, SiteTrusted } from "./events.ts";
import { fileValidMs, silentMs } from "./protocol.ts";
import { fleetRoutes } from "./routes.ts";
import { evolveReport, siteReports, sites, type ReportRow } from "./state.ts";

const site = defineNoun({
  ...sites,
  events: [SiteTrusted, SiteRemoved],
  commands: siteRules,
  evolve: (_row, event) => (event.type === "SiteTrusted" ? { clusterId: event.clusterId, keys: event.keys } : undefined),
  routes: [fleetRoutes],
  backup: {
    folder: "sites",
    v: 1,
    upcast: {},
    wanted: (row) => row,
    row: (wanted) => wanted as SiteIdentity,
    // An old backup may hold a key that the site has retired since.
    restore: (id, now, wanted) =>
      now === undefined
        ? decoded(SiteIdentity, wanted, (identity) => [SiteTrusted.of(id, identity)])
        : "a restore only brings back sites that are missing",
  },
});

/** `state` completes "site NAME …", or is null while all is well. */
const condition = <R>(name: string, about: string, state: (row: R, id: string, world: World, now: number) => string | null) => ({
  name,
  about,
  severity: "warning" as const,
  forMs: 0,
  check: (row: R, id: string, world: World, now: number): Finding | null => {
    const found = state(row, id, world, now);
    return found === null
      ? null
      : { summary: `site ${id} ${found}`, next: { when: "to see more", command: `aether site show ${id}` } };
  },
});

function silenceOf(_row: unknown, id: string, world: World, now: number): string | null {
  const row = world.get(siteReports, id)?.row;
  // A backup holds sites, but no reports.
  if (row === undefined)
    return now - (world.get(sites, id)?.at ?? now) > silentMs ? "has not reported since the hub's restore" : null;
  if (row.via === "file") return now - row.asOf > fileValidMs ? "has sent no recent file" : null;
  return row.isSilent ? "has stopped reporting" : null;
}

function reasonOf({ reasons }: ReportRow["summary"]): string {
  const reason = reasons.find(({ severity }) => severity === "critical");
  return reason === undefined ? "" : `: ${reason.text}`;
}

export const siteSilent = {
  ...condition("site-silent", "a site has stopped reporting to this hub", silenceOf),
  alsoOf: sites.name,
  dueTimes(this: void, _row: unknown, id: string, world: World): readonly number[] {
    const report = world.get(siteReports, id)?.row;
    if (report === undefined) return [(world.get(sites, id)?.at ?? 0) + silentMs];
    return report.via === "file" ? [report.asOf + fileValidMs] : [];
  },
};

const siteReport = defineNoun({
  ...siteReports,
  events: reportEvents,
  commands: reportRules,
  evolve: evolveReport,
  conditions: [
    siteSilent,
    condition("site-suspect", "a site was cloned, or restored to an earlier state", ({ conflict }: ReportRow) =>
      conflict === null ? null : `is suspect: ${conflict}`,
    ),
    condition("site-critical", "a site reports that its health is critical", ({ summary }: ReportRow) =>
      summary.health === "critical" ? `has reported critical health${reasonOf(summary)}` : null,
    ),
  ],
});

export const fleetNouns = [site, siteReport];
