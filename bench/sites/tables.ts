/** The figures of the part `sites` as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown, range, whole } from "../markdown.ts";
import { highest, sum } from "../statistics.ts";

export interface SitesPoint {
  readonly sites: number;
  /** Of a core, for each member, while the sites only send heartbeats. */
  readonly cpuPercent: readonly number[];
  readonly residentMiB: readonly number[];
  /** Written meanwhile. */
  readonly entries: number;
  readonly listMs: readonly number[];
  /** From the sending of a changed summary until another member's list has it. */
  readonly changeMs: readonly number[];
}

export interface SitesData {
  /** The first has no sites. */
  readonly points: readonly SitesPoint[];
  /** All sites change at once: until the list has all, and the summaries that had to be sent again. */
  readonly burst: { readonly ms: number; readonly retries: number };
  /** The most sites that a surviving member did not list as reporting, right after the leader's death. */
  readonly lostWithLeader: number;
}

/** A site's leader notices a change within this time. The simulated sites send at once, so it is added. */
const noticeMs = 1_000;

export function sitesBlock({ points, burst, lostWithLeader }: SitesData): string {
  const [idle, ...loaded] = points;
  const costOf = (point: SitesPoint | undefined): number =>
    point === undefined ? Number.NaN : (1_000 * (sum(point.cpuPercent) - sum(idle?.cpuPercent ?? []))) / point.sites;
  const first = loaded[0];
  const last = loaded.at(-1);
  const most = whole(last?.sites ?? 0);
  return [
    headlinesTable([
      headline(
        `a change is listed, with ${most} sites: the slowest, plus 1 s`,
        (highest(last?.changeMs ?? []) + noticeMs) / 1_000,
        " s",
      ),
      headline(`CPU for a site, with ${most} against ${whole(first?.sites ?? 0)}`, costOf(last) / costOf(first), "×"),
      headline("sites that are not listed as reporting after the leader's death", lostWithLeader),
    ]),
    markdown([
      ["sites", "% of a core, each member", "% for 1,000 sites", "resident MiB", "log entries", "list, ms", "change to list, ms"],
      ...points.map((point) => [
        whole(point.sites),
        point.cpuPercent.map((percent) => fixed(percent, 1)).join(" / "),
        point.sites === 0 ? "" : fixed(costOf(point), 1),
        point.residentMiB.map(whole).join(" / "),
        point.entries,
        range(point.listMs),
        point.sites === 0 ? "" : range(point.changeMs),
      ]),
    ]),
    `When all ${most} sites change at once, the list has them all after ${fixed(burst.ms / 1_000, 1)} s; ` +
      `${whole(burst.retries)} summaries are sent again.`,
  ].join("\n\n");
}
