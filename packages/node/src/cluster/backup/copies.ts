/** The copies of the repository among the members: who holds a commit, and how a new leader comes by what was recorded last. */
import { BackupFault } from "@aether/core/internal/cluster/backup-format/thing-files";
import { memberByNumber } from "@aether/core/internal/cluster/member/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { NodeId } from "@aether/raft/internal/types";
import { readManifest } from "@aether/store/internal/backup/reading";
import { ObjectDamaged } from "@aether/store/internal/git/object";
import type { EventStore } from "@aether/store/internal/types";
import { containsAny, inspectSource, mirror, type MirrorSource, type SourceHistory } from "./mirror.ts";
import type { RepositoryHome, RepositoryListing } from "./repository-home.ts";

/** Another member's copy. */
export interface PeerCopy {
  readonly node: string;
  readonly member: NodeId;
  readonly source: MirrorSource;
}

/** The last recorded backup. */
export interface Recorded {
  readonly commit: string;
  /** Of this cluster, and of those that it was recovered from. */
  readonly clusterIds: readonly string[];
}

/** Commits that may have come after one that was recorded; a handful at most. */
const unrecordedMax = 1_000;

export type Seen = { readonly peer: PeerCopy; readonly listing: RepositoryListing | null };

/** What each holds; null for those that do not answer. */
export const listCopies = (peers: readonly PeerCopy[]): Promise<readonly Seen[]> =>
  Promise.all(peers.map(async (peer) => ({ peer, listing: await peer.source.listing().catch(() => null) })));

/** Nodes whose repository is at the commit, this one's included, and whether the voters among them are a quorum. */
export async function findHolders(
  { world, membership, role }: Pick<EventStore, "world" | "membership" | "role">,
  commit: string,
  peers: readonly PeerCopy[],
): Promise<{ readonly holders: readonly string[]; readonly quorum: boolean }> {
  const seen = await listCopies(peers);
  const members = new Set([role.leader, ...seen.flatMap(({ peer, listing }) => (listing?.head === commit ? [peer.member] : []))]);
  const most = (voters: readonly NodeId[]): boolean =>
    voters.filter((voter) => members.has(voter)).length > Math.floor(voters.length / 2);
  const quorum = most(membership.voters) && (membership.outgoing.length === 0 || most(membership.outgoing));
  const names = [...members].flatMap((member) => memberByNumber(world, member)?.name ?? []);
  return { holders: names.toSorted(), quorum };
}

/**
 * Fetches the last recorded commit from any member that has it. Returns "" on success; a note for people when no member that answers has
 * it, so that history continues from the longest one; or null to try again (only if `patient`). Call in `exclusive`.
 */
export async function settleLine(
  home: RepositoryHome,
  recorded: Recorded | null,
  peers: readonly PeerCopy[],
  patient: boolean,
): Promise<string | null> {
  if (recorded === null || (await holds(home, recorded.commit))) return "";
  const last = recorded.commit;
  const seen = await listCopies(peers);
  let fault = "";
  const atLast = seen.filter(({ listing }) => listing?.head === last);
  const elsewhere = seen.filter((copy) => !atLast.includes(copy));
  for (const { peer, listing } of [...atLast, ...elsewhere]) {
    try {
      if (listing === null || !(await isWorthMirroring(home, peer, listing, recorded, patient))) continue;
      await mirror(home, peer.source, listing);
      if (await holds(home, last)) return "";
    } catch (error) {
      fault = `; ${peer.node}: ${errorText(error)}`;
    }
  }
  if (patient && (fault !== "" || seen.some(({ listing }) => listing === null))) return null;
  const head = await home.head();
  const from = head === null ? "a new history begins" : `the history continues from ${head.slice(0, 12)}`;
  return `nobody that answers has commit ${last.slice(0, 12)}, which was recorded: ${from}${fault}`.slice(0, 1_000);
}

/**
 * Whether the member holds `commit`, continues this one's history, or has a longer one of the same cluster. The last leader may have written a
 * newer commit and not recorded it, so a member can hold `commit` below its head. While `patient`, it rejects at a gap in the member's history,
 * which may hide `commit`.
 */
async function isWorthMirroring(
  home: RepositoryHome,
  { source }: PeerCopy,
  listing: RepositoryListing,
  { commit, clusterIds }: Recorded,
  patient: boolean,
): Promise<boolean> {
  const { head, shallow } = listing;
  if (head === commit) return true;
  // A member whose head is in this one's history lacks the commit too.
  if (head === null || (await holds(home, head))) return false;
  const own = await home.head();
  const sought = own === null ? [commit] : [commit, own];
  // The own history is counted first, because the member's packs may fill its gaps.
  const ownLength = own === null ? 0 : await countCommits(home, { head: own, shallow: "" });
  return inspectSource(home, source, listing, async () => {
    try {
      if (await containsAny(await home.repository(), { head, shallow }, sought)) return true;
    } catch (error) {
      // If the gap stays, the backups above it are still better than none.
      if (patient || !(error instanceof ObjectDamaged)) throw error;
    }
    return (await countCommits(home, { head, shallow })) > ownLength && isBackupOf(home, head, clusterIds);
  });
}

/** Counts down to the history's cut, or to its first gap. */
async function countCommits(home: RepositoryHome, { head, shallow }: SourceHistory): Promise<number> {
  let count = 0;
  try {
    for await (const { oid } of (await home.repository()).log(Number.POSITIVE_INFINITY, head)) {
      count++;
      if (shallow.includes(oid)) break;
    }
  } catch (error) {
    if (!(error instanceof ObjectDamaged)) throw error;
  }
  return count;
}

/** A member's folder may hold another cluster's backups. No backup can follow those, and all members would mirror them from the leader. */
async function isBackupOf(home: RepositoryHome, commit: string, clusterIds: readonly string[]): Promise<boolean> {
  try {
    const repository = await home.repository();
    const { tree } = await repository.commit(commit);
    const { cluster } = await readManifest(repository, tree);
    return clusterIds.includes(cluster.id);
  } catch (error) {
    // Damage is no answer: the member's next listing may have the missing pack.
    if (error instanceof BackupFault) return false;
    throw error;
  }
}

/** Whether the commit is among the newest of the branch. A repository that cannot be read holds nothing. */
export async function holds(home: RepositoryHome, commit: string): Promise<boolean> {
  try {
    for await (const { oid } of (await home.repository()).log(unrecordedMax)) if (oid === commit) return true;
    return false;
  } catch (error) {
    if (error instanceof ObjectDamaged) return false;
    throw error;
  }
}
