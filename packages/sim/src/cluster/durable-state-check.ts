/** Invariants of the members' logs. They must hold at all times, and are checked periodically. */
import { watermarksOfLeader } from "@aether/node/internal/cluster/member/watermarks";
import type { CoreStatus } from "@aether/raft/internal/types";
import type { Cluster } from "./cluster.ts";
import type { Running, SimNode } from "./node.ts";
import { hold } from "../checks/violation.ts";

/**
 * Checks each member whose disk was not corrupted or rolled back. Its durable, committed entries are still there. It holds the entries that
 * its leader counts for it. No watermark of a leader names an uncommitted entry, which could still be truncated.
 */
export function checkDurableState({ nodes, history, plan, answers }: Cluster): void {
  if (plan.defect === "lyingDisk") return;
  for (const node of nodes) {
    const { running } = node;
    if (running === null || isAltered(node)) continue;
    history.keeps(running.member, running.storage.view, running.driver.status().hard.commit);
    const status = running.driver.status();
    if (status.role.state === "leader") checkLeader(status, running, { nodes, answers });
  }
}

function checkLeader(status: CoreStatus, leader: Running, { nodes, answers }: Pick<Cluster, "nodes" | "answers">): void {
  const { term } = status.hard;
  for (const [id, { match }] of status.progress) {
    const acked = id === leader.member ? match : answers.ackedTo(leader.member, term, id);
    const unsaid = (): string => `member ${leader.member} counts ${id} up to ${match} in term ${term}, acknowledged is ${acked}`;
    hold(match <= acked, "an ack counts in its own term", unsaid);
    const follower = nodes.find((node) => node.member === id);
    const { running } = follower ?? { running: null };
    if (match === 0 || follower === undefined || running === null || isAltered(follower)) continue;
    // In a later term it may have cut what it acknowledged in this one.
    if (running.driver.status().hard.term !== term) continue;
    const here = leader.storage.view.term(match);
    const there = running.storage.view.term(match);
    const held = there === "compacted" || (typeof here === "number" ? there === here : there !== "beyond");
    const why = (): string => `member ${leader.member} counts ${id} up to ${match} (${here}) in term ${term}, which has ${there}`;
    hold(held, "what a leader counts on is held", why);
  }
  for (const [id, { index }] of watermarksOfLeader(status)) {
    const why = (): string => `member ${leader.member} names ${index} for ${id}, committed is ${status.hard.commit}`;
    hold(index <= status.hard.commit, "a watermark names what is committed", why);
  }
}

const isAltered = ({ rotten, member, stale, stateRotten }: SimNode): boolean => rotten === member || stale || stateRotten;
