/** Which versions the members run, and what an upgrade waits for: a part of `aether cluster status`. */
import type { UpgradeRow } from "@aether/core/internal/cluster/upgrade/state";
import { settledDayMs, versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, type Api } from "../../base/context/api.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import type { ClusterView, MemberView } from "../../base/members/members.ts";

type Member = Pick<MemberView, "name" | "version" | "release">;
type Seen = Pick<ClusterView, "featureLevel"> & { readonly members: readonly Member[] };

/** Null for a member that does not answer. */
export const runningId = ({ release, version }: Member): string | null => release?.running.id ?? version ?? null;

/** Names a release by its version, or by its full id if a member runs another build of the same version. */
export const releaseName = (id: string, members: readonly Member[]): string =>
  members.some((member) => member.version === versionOf(id) && runningId(member) !== id) ? id : versionOf(id);

/** The upgrade that the cluster has recorded. Null if there is none, or if a stale read fails. */
export async function readUpgrade(api: Api, consistency: "stale" | "linearizable"): Promise<UpgradeRow | null> {
  try {
    const options = consistency === "stale" ? { timeoutMs: 2_000 } : {};
    return (await clientOf(api).upgrades.show({ query: { consistency }, ...options })).upgrade;
  } catch (error) {
    if (error instanceof Failure && (consistency === "stale" || error.reason === "not_found")) return null;
    throw error;
  }
}

export interface UpgradeStatus {
  readonly state: "running" | "stopped" | "mixed" | "settling";
  readonly waitsFor: string;
  /** What to type. */
  readonly next: string;
}

/** Null if no upgrade is in progress, all members run one release, and no higher feature level is waiting to begin. */
export function upgradeStatus({ members, featureLevel }: Seen, row: UpgradeRow | null): UpgradeStatus | null {
  const name = (id: string): string => releaseName(id, members);
  const names = (some: readonly Member[]): string => some.map((member) => member.name).join(", ");
  const ids = [...new Set(members.flatMap((member) => runningId(member) ?? []))];
  const onTrial = members.filter(({ release }) => release?.upgrading === true);
  const either = "aether cluster upgrade, or: aether cluster upgrade --back";
  if (onTrial.length > 0)
    return {
      state: "running",
      waitsFor: `${names(onTrial)} is on trial`,
      next: "wait; if the command was interrupted, run it again",
    };
  if (row?.state === "stopped") return { state: "stopped", waitsFor: printable(row.why ?? ""), next: either };
  if (row?.state === "running") {
    const left = members.filter((member) => runningId(member) !== row.to);
    const failed = left.find(({ release }) => release?.failed?.id === row.to);
    const waits = left.length === 0 ? "its end is not recorded" : `it waits for ${names(left)}`;
    const why = failed === undefined ? "" : `; ${failed.name} went back: ${printable(failed.release?.failed?.why ?? "")}`;
    return {
      state: "running",
      waitsFor: `to ${name(row.to)}, by ${row.by}; ${waits}${why}`,
      next: "if it was interrupted: aether cluster upgrade",
    };
  }
  if (ids.length > 1) {
    const camps = ids.map((id) => `${name(id)} on ${names(members.filter((member) => runningId(member) === id))}`);
    return { state: "mixed", waitsFor: camps.join("; "), next: either };
  }
  const releases = members.flatMap(({ release }) => release ?? []);
  const level = releases[0]?.running.levels.newest ?? 1;
  if (featureLevel === undefined || level <= featureLevel) return null;
  const silent = members.filter((member) => runningId(member) === null);
  if (isBelowFloor(featureLevel) && !isBelowFloor(level))
    return {
      state: "settling",
      waitsFor: `the cluster is paused until ${silent.length > 0 ? `${names(silent)} is back` : "its leader has raised the feature level"}`,
      next: "to go on without a member that is gone for good: aether cluster upgrade --finalize",
    };
  const leftMs = Math.max(0, ...releases.map(({ uptimeMs }) => settledDayMs - uptimeMs));
  const when =
    silent.length > 0 ? `waits for ${names(silent)}` : `begins in ${humanDuration(leftMs)}; until then there is a way back`;
  return {
    state: "settling",
    waitsFor: `feature level ${level} ${when}`,
    next: "to begin it now: aether cluster upgrade --finalize",
  };
}

/** Two lines, each ending in a newline; "" without a status. */
export function renderUpgrade(status: UpgradeStatus | null): string {
  if (status === null) return "";
  const title = status.state === "mixed" ? "mixed versions" : `upgrade ${status.state}`;
  return `${title}: ${status.waitsFor}\n  next: ${status.next}\n`;
}
