/** The nouns `site` and `site-report` (docs/internals/sites/fleet.md). */
import type { Condition } from "../../kernel/condition.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { reportRules, siteRules } from "./decide.ts";
import { reportEvents, SiteIdentity, SiteRemoved, SiteTrusted } from "./events.ts";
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
const condition = (name: string, about: string, state: (row: ReportRow) => string | null): Condition<ReportRow> => ({
  name,
  about,
  severity: "warning",
  forMs: 0,
  check(row, id) {
    const found = state(row);
    return found === null
      ? null
      : { summary: `site ${id} ${found}`, next: { when: "to see more", command: `aether site show ${id}` } };
  },
});

const siteReport = defineNoun({
  ...siteReports,
  events: reportEvents,
  commands: reportRules,
  evolve: evolveReport,
  conditions: [
    condition("site-silent", "a site has stopped reporting to this hub", ({ isSilent }) =>
      isSilent ? "has stopped reporting" : null,
    ),
    condition("site-suspect", "a site was cloned, or restored to an earlier state", ({ conflict }) =>
      conflict === null ? null : `is suspect: ${conflict}`,
    ),
    condition("site-critical", "a site reports that its health is critical", ({ summary }) =>
      summary.health === "critical" ? "has reported critical health" : null,
    ),
  ],
});

export const fleetNouns = [site, siteReport];
