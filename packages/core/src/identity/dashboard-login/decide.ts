/** The rules of links and sessions. */
import { reject } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { loginIdOf } from "../../kernel/person.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { LoginsEnded } from "../login/events.ts";
import { logins, trustRuleOf } from "../login/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { CreateDashboardLink, EndDashboardSession, ExpireDashboardSession, OpenDashboardSession } from "./commands.ts";
import { DashboardLinkCreated, DashboardSessionEnded, DashboardSessionOpened } from "./events.ts";
import { linkMs } from "./protocol.ts";
import { dashboards, isValid, type DashboardRow } from "./state.ts";
import { shareKeyOf } from "../scope/rights.ts";

const rowsMax = 5_000;
/** The rest is kept for the people of the whole cluster, so that tenants, scopes and jobs cannot lock them out. */
const rowsForTenantsMax = 4_500;
const ofPersonMax = 20;

export const linkRefusal = reject(
  "unauthenticated",
  "this link was used already, or has expired",
  "make a new one: aether dashboard",
);

export const dashboardRules = [
  CreateDashboardLink.decidedBy((world, { id, name, role, issue, notAfter, ttlMs, direct, hash, ownLogin }, { at }) => {
    if (world.get(dashboards, id) !== undefined) return reject("conflict", `the id ${id} is taken`, "try again");
    // At a person's limit, their oldest unused link is displaced; without one, their oldest session.
    const own = listOwnRows(world, name).toSorted(
      ({ row: a }, { row: b }) => Number(a.state === "session") - Number(b.state === "session") || a.created - b.created,
    );
    const displaced = own.length < ofPersonMax ? [] : own.slice(0, 1);
    const max = shareKeyOf(world, { name, role }) === undefined ? rowsMax : rowsForTenantsMax;
    if (world.count(dashboards) - displaced.length >= max)
      return reject("too_many", `the dashboard has ${max} links and sessions`, "end some: aether dashboard session list");
    const until = Math.min(at + linkMs, notAfter);
    const ended = displaced.flatMap((one) => endSession(world, one, "displaced"));
    const created = DashboardLinkCreated.of(id, {
      name,
      role,
      issue,
      notAfter,
      ttlMs,
      direct,
      hash,
      until,
      ...(ownLogin && { ownLogin }),
    });
    return { events: [...ended, created], answer: { until } };
  }),
  OpenDashboardSession.decidedBy((world, { id, linkHash, hash, from, browser }, { at }) => {
    const link = world.get(dashboards, id);
    if (link?.row.state !== "link" || link.row.hash !== linkHash || !isValid(world, link, at)) return linkRefusal;
    const until = Math.min(at + link.row.ttlMs, link.row.notAfter);
    return {
      events: [
        DashboardSessionOpened.of(id, { name: link.row.name, from, until, hash, ...(browser !== undefined && { browser }) }),
      ],
      answer: { until },
    };
  }),
  EndDashboardSession.decidedBy((world, { id }, context) => {
    const stored = world.get(dashboards, id);
    if (stored === undefined)
      return reject("not_found", `there is no dashboard session ${id}`, "aether dashboard session list lists them");
    const why = context.actor.role === "member" ? "signed-out" : "revoked";
    return actorRefusal(world, context) ?? { events: endSession(world, stored, why) };
  }),
  ExpireDashboardSession.decidedBy((world, { id }, { at }) => {
    const row = world.get(dashboards, id)?.row;
    return {
      events: row === undefined || at < row.until ? [] : [DashboardSessionEnded.of(id, { name: row.name, why: "expired" })],
    };
  }),
];

/** The jobs of a trust rule count as one person. */
function listOwnRows(world: World, name: string): readonly Stored<DashboardRow>[] {
  const rule = trustRuleOf(world, name);
  if (rule === undefined) return world.by(dashboards, "name", name);
  return [...world.all(dashboards)].filter(({ row }) => trustRuleOf(world, row.name) === rule);
}

/** A login that was made for the session ends too: it would count among the few that an account may have. */
function endSession(world: World, { id, row }: Stored<DashboardRow>, why: "signed-out" | "revoked" | "displaced"): DomainEvent[] {
  const ended = DashboardSessionEnded.of(id, { name: row.name, why });
  const account = loginIdOf(row.name) ?? "";
  const hasLogin =
    row.ownLogin === true && world.get(logins, account)?.row.sessions.some(({ issue }) => issue === row.issue) === true;
  return hasLogin ? [ended, LoginsEnded.of(account, { issues: [row.issue], reason: "its dashboard session ended" })] : [ended];
}
