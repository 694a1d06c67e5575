/** The hub's rules. Each checks the site's signature itself. */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { asOfStatement, identityAfter, isFromSite, orderOf } from "./order.ts";
import { sitesMax } from "./protocol.ts";
import { siteReports, sites } from "./state.ts";
import { isSignedBy, readStatement, type Envelope, type Statement } from "./statement.ts";

export const noSite = (name: string): Rejection => reject("not_found", `there is no site ${name}`, "see: aether site list");

const replaceHint = "if this is the site that counts now: aether site add FILE --replace";
const altered = reject("invalid", "the summary was changed after it was signed", "export it again");

/** A member must not take a file for a sign of life, nor a person bring in a heartbeat. */
function openEnvelope(id: string, envelope: Envelope, via: "network" | "file"): Statement | Rejection {
  const statement = readStatement(envelope);
  if ("rejected" in statement) return statement;
  if (statement.site !== id) return reject("invalid", `this is the summary of ${statement.site}, not of ${id}`);
  if ((statement.hubTime === null) === (via === "file")) return statement;
  return reject("invalid", `this summary was not made to come by ${via}`, "at the site: aether site export");
}

function reportEvents(world: World, statement: Statement, now: number): readonly DomainEvent[] {
  const { site, position, summary, hubTime } = statement;
  const known = world.get(sites, site)?.row;
  const identity = identityAfter(known, statement);
  const via = hubTime === null ? "file" : "network";
  return [
    ...(isSameJson(identity, known) ? [] : [events.SiteTrusted.of(site, identity)]),
    events.SiteReported.of(site, { position, summary, via, asOf: asOfStatement(statement, now) }),
  ];
}

function decideReport(world: World, id: string, envelope: Envelope, via: "network" | "file", now: number): Decision {
  const statement = openEnvelope(id, envelope, via);
  const site = world.get(sites, id)?.row;
  if ("rejected" in statement) return statement;
  if (site === undefined) return reject("not_found", `there is no site ${id}`, "to trust it: aether site add FILE");
  if (!isFromSite(envelope, site))
    return isSignedBy(envelope, statement.keys)
      ? reject("forbidden", `the key of site ${id} has not signed this`, replaceHint)
      : altered;
  const order = orderOf(site, world.get(siteReports, id)?.row, statement);
  if (order.is === "conflict") return reject("conflict", `site ${id}: ${order.why}`, replaceHint);
  return order.is === "old" ? nothing : { events: reportEvents(world, statement, now) };
}

function decideAdd(world: World, { id, envelope, replace }: typeof commands.AddSite.Type, context: DecideContext): Decision {
  const statement = actorRefusal(world, context) ?? openEnvelope(id, envelope, "file");
  const isKnown = world.get(sites, id);
  if ("rejected" in statement) return statement;
  if (!isSignedBy(envelope, statement.keys)) return altered;
  if (statement.clusterId === theCluster(world)?.row.clusterId)
    return reject("invalid", `${id} is this cluster itself`, "name the hub: aether --context HUB site add FILE");
  if (isKnown !== undefined && replace !== true) {
    const decision = decideReport(world, id, envelope, "file", context.at);
    return "rejected" in decision ? { ...decision, hint: "if this is the site that counts now, add --replace" } : decision;
  }
  if (isKnown === undefined && world.count(sites) >= sitesMax)
    return reject("too_many", `a hub has at most ${sitesMax} sites`, "connect this one to another hub");
  // The identity is written even if it stays: its new index voids the heartbeats that members remember.
  const trusted = events.SiteTrusted.of(id, identityAfter(undefined, statement));
  return { events: [trusted, ...forgetReport(world, id), ...reportEvents(world, statement, context.at).slice(-1)] };
}

const forgetReport = (world: World, id: string): readonly DomainEvent[] =>
  world.get(siteReports, id) === undefined ? [] : [events.SiteReportForgotten.of(id, {})];

export const siteRules = [
  commands.AddSite.decidedBy(decideAdd),
  commands.RemoveSite.decidedBy((world, { id }) =>
    world.get(sites, id) === undefined ? noSite(id) : { events: [events.SiteRemoved.of(id, {}), ...forgetReport(world, id)] },
  ),
];

export const reportRules = [
  commands.ImportSiteSummary.decidedBy((world, { id, envelope }, { at }) => decideReport(world, id, envelope, "file", at)),
  commands.RecordSiteSummary.decidedBy((world, { id, envelope }, { at }) => decideReport(world, id, envelope, "network", at)),
  commands.RecordSiteConflict.decidedBy((world, { id, why, trustedAt }) =>
    world.get(sites, id)?.index === trustedAt && world.get(siteReports, id)?.row.conflict === null
      ? { events: [events.SiteConflictFound.of(id, { why })] }
      : nothing,
  ),
  commands.RecordSilentSites.decidedBy((world, command) => ({
    events: command.sites.flatMap(({ name, position, asOf }) => {
      const row = world.get(siteReports, name)?.row;
      // A report that has come meanwhile is newer than `asOf`.
      return row?.via === "network" && !row.isSilent && row.asOf <= asOf
        ? events.SiteFellSilent.of(name, { position, asOf })
        : [];
    }),
  })),
];
