/**
 * Whether a signed statement is newer than what the hub knows. A site's clock decides nothing here but the order of its own files: its log's
 * index gives the order, and the hub's own time, which the site signs, gives the freshness.
 */
import * as Schema from "effect/Schema";
import { ClusterName, Index, Timestamp } from "../../kernel/fields.ts";
import type { World } from "../../kernel/world.ts";
import type { SiteIdentity } from "./events.ts";
import { clockSlackMs } from "./protocol.ts";
import { siteReports, sites, type ReportRow } from "./state.ts";
import { isSignedBy, Position, type Envelope, type Statement } from "./statement.ts";

/** A heartbeat, as members keep it in memory. It counts only while the site's row has the log index `trustedAt`. */
export const Heartbeat = Schema.Struct({
  site: ClusterName,
  trustedAt: Index,
  position: Position,
  asOf: Timestamp,
  receivedAt: Timestamp,
});
export type Heartbeat = typeof Heartbeat.Type;

export type Latest = Pick<ReportRow, "position" | "asOf" | "receivedAt">;

/** The newer of the row and the heartbeat. */
export function latestOf(world: World, site: string, heartbeat: Heartbeat | undefined): Latest | undefined {
  const row = world.get(siteReports, site)?.row;
  if (row === undefined || heartbeat === undefined || heartbeat.trustedAt !== world.get(sites, site)?.index) return row;
  return heartbeat.asOf >= row.asOf && heartbeat.position.index >= row.position.index ? heartbeat : row;
}

/** What the hub pins once it takes this statement: its keys, the newest first. */
export function identityAfter(known: SiteIdentity | undefined, { clusterId, keys }: Statement): SiteIdentity {
  const ageOf = (key: string): number => known?.keys.indexOf(key) ?? -1;
  return { clusterId, keys: keys.toSorted((a, b) => ageOf(a) - ageOf(b)) };
}

/** Only the newest key counts. A secret is rotated when it has leaked, and whoever has the older key must not name others. */
export const isFromSite = (envelope: Envelope, known: SiteIdentity | undefined): boolean =>
  isSignedBy(envelope, known?.keys.slice(0, 1) ?? []);

/** `old`: a replay, or one that was overtaken on its way. */
export type Order = { readonly is: "newer" | "old" } | { readonly is: "conflict"; readonly why: string };

export function orderOf({ clusterId }: SiteIdentity, latest: Latest | undefined, statement: Statement): Order {
  const { position, hubTime } = statement;
  const conflict = (why: string): Order => ({ is: "conflict", why });
  // A recovery may lose entries, so its index says nothing.
  if (statement.ancestors.includes(clusterId)) return { is: "newer" };
  if (statement.clusterId !== clusterId)
    return conflict(`another cluster (${statement.clusterId.slice(0, 8)}) has its name and key: a clone, or a restored backup`);
  if (latest === undefined || position.index > latest.position.index) return { is: "newer" };
  if (position.index < latest.position.index) {
    // The site learnt this time of the hub after the hub had the higher index, and only then read its own.
    const isProvenLater = hubTime !== null && hubTime > latest.receivedAt + clockSlackMs;
    const fall = `its log went back from entry ${latest.position.index} to ${position.index}`;
    return isProvenLater ? conflict(`${fall}: its disks were restored, or a copy of them runs`) : { is: "old" };
  }
  if (position.chain !== latest.position.chain)
    return conflict(`it has two different logs at entry ${position.index}: its disks were restored, or a copy of them runs`);
  const isNewer = hubTime === null ? position.at > latest.position.at : hubTime > latest.asOf;
  return { is: isNewer ? "newer" : "old" };
}

/** When the statement was true, by the hub's clock. A file from the future counts from its import. */
export const asOfStatement = ({ hubTime, position }: Statement, now: number): number => Math.min(now, hubTime ?? position.at);
