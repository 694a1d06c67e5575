/** A site as the hub shows it. What is too old is `unknown`, and never the last value. */
import type { World } from "../../kernel/world.ts";
import { latestOf, type Heartbeat } from "./order.ts";
import { fileValidMs, freshMs, silentMs } from "./protocol.ts";
import type { SiteListed, SiteShown } from "./routes.ts";
import { siteReports, sites, type ReportRow } from "./state.ts";

export function listedSite(world: World, name: string, heartbeat: Heartbeat | undefined, now: number): SiteListed {
  const row = world.get(siteReports, name)?.row;
  const latest = latestOf(world, name, heartbeat);
  // Only a hub that was restored from a backup has a site without a report.
  if (row === undefined || latest === undefined)
    return { name, contact: "silent", health: "unknown", asOf: null, clockOffsetMs: null, conflict: null, summary: null };
  const isCurrent = !row.isSilent && now - latest.asOf <= (row.via === "file" ? fileValidMs : silentMs);
  // A file's age and its clock's error cannot be told apart, unless the clock is ahead: `asOf` is then the time of the import.
  const offsetMs = latest.position.at - latest.asOf;
  return {
    name,
    contact: contactOf(row, isCurrent),
    health: isCurrent && row.conflict === null ? row.summary.health : "unknown",
    asOf: latest.asOf,
    clockOffsetMs: !row.isSilent && Math.abs(offsetMs) > freshMs ? offsetMs : null,
    conflict: row.conflict,
    summary: row.summary,
  };
}

function contactOf({ conflict, via }: ReportRow, isCurrent: boolean): SiteListed["contact"] {
  if (conflict !== null) return "suspect";
  if (via === "file") return "file";
  return isCurrent ? "reporting" : "silent";
}

export function showSite(world: World, name: string, heartbeat: Heartbeat | undefined, now: number): SiteShown | undefined {
  const site = world.get(sites, name)?.row;
  const listed = listedSite(world, name, heartbeat, now);
  const head = latestOf(world, name, heartbeat)?.position;
  const auditHead = head === undefined ? null : { index: head.index, chain: head.chain };
  return site && { ...listed, now, clusterId: site.clusterId, auditHead, actions: actionsOf(listed) };
}

/** The hub can change no site, so an action is a command that a person runs with their own access. Only checked names go into one. */
function actionsOf({ name, summary, contact }: SiteListed): SiteShown["actions"] {
  const action = (about: string, words: string) => ({ about, command: `aether --context ${name} ${words}` });
  const operations = (summary?.operations ?? []).map(({ id, kind, state }) =>
    action(`to ${state === "unapproved" ? "read and approve" : "follow or steer"} the ${kind}`, `operation show ${id}`),
  );
  return [
    ...(contact === "suspect" ? [action("once only the right copy runs, to trust that", "site connect HUB --replace")] : []),
    action("to see its health now, and what to do", "health"),
    ...operations,
    ...((summary?.profile?.deviations ?? 0) > 0 ? [action("to see how it deviates from its profile", "site profile show")] : []),
  ];
}
