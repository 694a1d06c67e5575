/** Whether the cluster can spare a member for a restart. A cluster of one or two voters cannot: it pauses, provided that the other is healthy. */
import { votersNeeded } from "@aether/core/internal/cluster/disruption/quorum-can-spare";
import { entriesBehindMax } from "@aether/node/internal/cluster/upgrade/may-restart";
import { waitUntil } from "@aether/system/internal/wait";
import { viewCluster, type MemberView } from "./members.ts";
import { clientOf, type MemberAnswer } from "../context/api.ts";
import type { Connection } from "../context/connection.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Probed } from "../terminal/wait.ts";

interface Reach {
  readonly connection: Connection;
  readonly home: string;
}

const askMs = 2_000;

export async function askMember(
  { connection }: Pick<Reach, "connection">,
  { address, answers }: MemberView,
): Promise<MemberAnswer | null> {
  if (address === null || !answers) return null;
  const api = connection.member(address);
  try {
    return await clientOf(api).health.member({ timeoutMs: askMs });
  } catch (error) {
    if (error instanceof Failure) return null;
    throw error;
  } finally {
    api.close();
  }
}

/** Before anything is changed that restarts members: fails where none of them could be spared, and says who is missing. */
export async function refuseWithoutSpare(r: Reach): Promise<void> {
  const { members } = await viewCluster(r.connection, r.home);
  const first = members.find(({ answers }) => answers);
  const seen = await waitForSpare(r, first?.name ?? "");
  if (seen === null) return;
  const hint = "aether cluster status shows why; changes that restart nobody can be applied meanwhile";
  throw new Failure(exit.notReady, `members cannot be restarted one at a time now: ${seen}; nothing was changed`, hint);
}

/** Waits up to `spareMs` until the cluster can do without `name`. Null once it can; else what still stands in the way. */
async function waitForSpare(r: Reach, name: string): Promise<string | null> {
  const seen = await waitUntil(() => othersHold(r, name), spareMs, { isDone: (each) => "ready" in each, everyMs: 200 });
  return "ready" in seen ? null : seen.waiting;
}

const spareMs = 5_000;

/**
 * Whether enough other members are healthy for `name` to restart, as this computer sees it. The member checks again, and takes the
 * disruption budget: the permission, which one member has at a time, to be down on purpose.
 */
export async function othersHold(r: Reach, name: string): Promise<Probed<null>> {
  const { members, quorum, leader, index } = await viewCluster(r.connection, r.home);
  if (leader === null) return { waiting: "there is no leader" };
  const others = members.filter((one) => one.name !== name && one.duty !== "joining" && one.duty !== "shutting-down");
  const missing = others.filter((one) => !one.answers || one.applied === null || index - one.applied > entriesBehindMax);
  const needed = votersNeeded(quorum.voters - 1, "restart");
  if (others.length - missing.length >= needed) return { ready: null };
  const who = missing.map((one) => `${one.name} ${one.answers ? "has not caught up" : "does not answer"}`);
  return { waiting: [...who, `${needed} besides ${name} are needed`].join(", ") };
}
