/** Waits briefly for a leader and for all members to answer, before an upgrade is planned. */
import { viewCluster, type ClusterView } from "../../base/members/members.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { waitFor } from "../../base/terminal/wait.ts";

/** A member that an interrupted upgrade has just restarted is not missing. */
const patienceMs = 10_000;

/** Fails without a quorum. Members may still be missing. */
export async function awaitMembers(connection: Connection, home: string, report: (text: string) => void): Promise<ClusterView> {
  const found = await waitFor({ what: "all members answer", withinMs: patienceMs, everyMs: 250, inform: report }, async () => {
    const view = await viewCluster(connection, home);
    const missing = awayIn(view);
    if (view.leader !== null && missing.length === 0) return { ready: view };
    return { waiting: `waiting for ${missing.join(", ") || "a leader"}`, orElse: view };
  });
  if (found.leader !== null) return found;
  throw new Failure(
    exit.notReady,
    `${found.name} has no quorum, as seen from here`,
    "aether cluster status shows who is missing",
  );
}

export const awayIn = ({ members }: ClusterView): readonly string[] =>
  members.filter(({ answers }) => !answers).map(({ name }) => name);
