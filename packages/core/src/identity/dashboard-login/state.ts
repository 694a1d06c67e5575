/** A one-time link to the dashboard, which becomes a browser's session. The row goes when either ends. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { PersonRole } from "../../kernel/person.ts";
import { recoveredAt } from "../../cluster/cluster/access.ts";
import { lastRotation } from "../rotation/state.ts";
import type { DashboardEvent } from "./events.ts";

export interface DashboardRow {
  readonly state: "link" | "session";
  readonly name: string;
  readonly role: PersonRole;
  readonly issue: number;
  readonly notAfter: number;
  readonly ttlMs: number;
  readonly direct: boolean;
  readonly ownLogin?: true;
  /** The hash of the link's secret; once the session is open, that of its token. */
  readonly hash: string;
  readonly until: number;
  /** The index of the entry that made the link. */
  readonly created: number;
  readonly from: string | null;
  /** Equal in the sessions of one browser. */
  readonly browser?: string;
}

export const dashboards: Table<DashboardRow, "name" | "is"> = {
  name: "dashboard",
  indexes: { name: (row) => [row.name], is: (row) => (row.direct ? ["direct"] : []) },
  due: (row) => row.until,
};

/** A recovery, and the end of a rotation, void the certificates from before them, and so what was made with those. */
export function isValid(world: World, { row }: Stored<DashboardRow>, now: number): boolean {
  return now < row.until && row.created > Math.max(recoveredAt(world), lastRotation(world)?.retired.at(-1)?.upTo ?? 0);
}

export function evolveDashboard(
  row: DashboardRow | undefined,
  event: DashboardEvent,
  { index }: EventContext,
): DashboardRow | undefined {
  switch (event.type) {
    case "DashboardLinkCreated": {
      const { name, role, issue, notAfter, ttlMs, direct, hash, until, ownLogin } = event;
      const terms = { name, role, issue, notAfter, ttlMs, direct, hash, until };
      return { state: "link", ...terms, created: index, from: null, ...(ownLogin && { ownLogin }) };
    }
    case "DashboardSessionOpened":
      if (row?.state !== "link") throw new Error(`dashboard ${event.id} is no link`);
      return {
        ...row,
        state: "session",
        hash: event.hash,
        until: event.until,
        from: event.from,
        ...(event.browser !== undefined && { browser: event.browser }),
      };
    case "DashboardSessionEnded":
      return undefined;
    default:
      throw foreignEvent("dashboard", event);
  }
}
