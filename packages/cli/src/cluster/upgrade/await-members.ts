/** Waits briefly for a leader and for all members to answer, before an upgrade is planned. */
import { setTimeout as sleep } from "node:timers/promises";
import { viewCluster, type ClusterView } from "../../base/members/members.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

/** A member that an interrupted upgrade has just restarted is not missing. */
const patienceMs = 10_000;

/** Fails without a quorum. Members may still be missing. */
export async function awaitMembers(connection: Connection, home: string, report: (text: string) => void): Promise<ClusterView> {
  const until = performance.now() + patienceMs;
  for (;;) {
    const view = await viewCluster(connection, home);
    const missing = awayIn(view);
    const isLate = performance.now() >= until;
    if (view.leader !== null && (missing.length === 0 || isLate)) return view;
    if (isLate)
      throw new Failure(
        exit.notReady,
        `${view.name} has no quorum, as seen from here`,
        "aether cluster status shows who is missing",
      );
    report(`waiting for ${missing.join(", ") || "a leader"}`);
    await sleep(250);
  }
}

export const awayIn = ({ members }: ClusterView): readonly string[] =>
  members.filter(({ answers }) => !answers).map(({ name }) => name);
