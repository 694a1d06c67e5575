/** Agents that run another version than the members: a part of `aether cluster status`. */
import { clientOf, type Api } from "../../base/context/api.ts";
import type { ClusterView } from "../../base/members/members.ts";
import { orNull } from "../../base/placement/read.ts";
import { counted } from "../../base/terminal/counted.ts";
import { version as ownVersion } from "../../version.ts";

export interface LaggingAgents {
  /** The version that the members run. */
  readonly version: string;
  readonly count: number;
  readonly total: number;
  /** What to type. */
  readonly next: string;
}

const askMs = 2_000;

/** Null when there are none, while the members differ among themselves, and when nobody can say it. */
export async function findLaggingAgents(
  api: Api,
  { members, agents }: Pick<ClusterView, "members" | "agents">,
): Promise<LaggingAgents | null> {
  const [version, other] = new Set(members.flatMap((member) => member.version ?? []));
  if (version === undefined || other !== undefined || (agents?.total ?? 0) === 0) return null;
  const seen = await orNull(clientOf(api).agentUpgrades.versions({ query: { version, consistency: "stale" }, timeoutMs: askMs }));
  if (seen === null || seen.others === 0) return null;
  const upgrade = version === ownVersion ? "aether cluster upgrade" : `aether cluster upgrade --to ${version}`;
  const next = seen.operation === null ? upgrade : `aether operation show ${seen.operation.id} --watch`;
  return { version, count: seen.others, total: seen.total, next };
}

/** Two lines that each end in a newline, or "". */
export const renderLaggingAgents = (lagging: LaggingAgents | undefined): string =>
  lagging === undefined
    ? ""
    : `not at version ${lagging.version}: ${lagging.count} of ${counted(lagging.total, "agent")}; ` +
      `aether node list -o wide names them\n  next: ${lagging.next}\n`;
