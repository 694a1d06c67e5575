/** A hub's rows: whom it trusts under each name, and what each site has last reported. The id is the name of the site's cluster. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { ReportEvent, SiteIdentity, SiteReported } from "./events.ts";

export const sites: Table<SiteIdentity> = { name: "site" };

export interface ReportRow extends Omit<typeof SiteReported.Type, "type" | "v" | "id"> {
  readonly receivedAt: number;
  readonly isSilent: boolean;
  /** Why the site is not the only one of its name, or has lost its past. It stays until a person replaces the site. */
  readonly conflict: string | null;
}

export const siteReports: Table<ReportRow> = { name: "site-report" };

export function evolveReport(row: ReportRow | undefined, event: ReportEvent, { at }: EventContext): ReportRow | undefined {
  switch (event.type) {
    case "SiteReported": {
      const { position, summary, via, asOf } = event;
      return { position, summary, via, asOf, receivedAt: at, isSilent: false, conflict: row?.conflict ?? null };
    }
    case "SiteFellSilent":
      return row && { ...row, isSilent: true, position: event.position, asOf: event.asOf, receivedAt: at };
    case "SiteConflictFound":
      return row && { ...row, conflict: event.why };
    case "SiteReportForgotten":
      return undefined;
    default:
      throw foreignEvent("site-report", event);
  }
}
