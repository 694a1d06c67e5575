/**
 * Fetches the last recorded backup commit into this member's git repository when a request needs it now. A commit is recorded in the log as
 * soon as a quorum holds it, and the backup controller copies it to the other members only a moment later. The writer is the leader's
 * repository, which the others mirror.
 */
import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ObjectDamaged } from "@aether/store/internal/git/object";
import type { EventStore } from "@aether/store/internal/types";
import { holds, listCopies, type PeerCopy } from "./copies.ts";
import { containsAny, inspectSource, mirror } from "./mirror.ts";
import type { RepositoryHome } from "./repository-home.ts";

/** What this member's repository lacks. */
export interface Behind {
  /** Recorded last. */
  readonly commit: string;
  /** Nodes that hold it: those that say so now, or those that were recorded. */
  readonly holders: readonly string[];
  /** Why the fetch failed; "" while it is still running. */
  readonly why: string;
}

export interface CatchUpOptions {
  readonly store: Pick<EventStore, "world" | "role">;
  readonly node: string;
  readonly home: RepositoryHome;
  readonly peers: () => readonly PeerCopy[];
  /** Whether this member's repository is the one that the others mirror: then it lacks nothing. */
  readonly writes: () => boolean;
  /** Stops the packing of the repository, which must end before a mirror replaces its files. */
  readonly stopTidying: () => Promise<void>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly pause: (ms: number) => Promise<void>;
  /** Like `pause`, for a caller's timeout: its timer does not keep the process alive. */
  readonly patience: (ms: number) => Promise<void>;
}

/** How long to keep polling the members for one that holds the commit. A fetch that has begun is not broken off. */
const roundsMs = 10_000;
const roundMs = 250;
/** The pause after a catch-up that failed. */
const againMs = 5_000;

export class CatchUp {
  readonly #options: CatchUpOptions;
  #running: Promise<Behind | null> | null = null;
  /** The result of a catch-up that failed. It is given again, without a new try, until `until`. */
  #lastFailure: { readonly behind: Behind; readonly until: number } | null = null;
  #stopped = false;

  constructor(options: CatchUpOptions) {
    this.#options = options;
  }

  /**
   * Returns null when this repository holds the commit that was recorded last. Otherwise it fetches for at most `withinMs`, and returns what
   * is still lacking; the fetch goes on in the background. Rejects with the disk's errors.
   */
  async newest(withinMs: number): Promise<Behind | null> {
    const { now, patience } = this.#options;
    const commit = await this.#missingCommit();
    if (commit === null) return null;
    const failure = this.#lastFailure;
    if (failure !== null && failure.behind.commit === commit && now() < failure.until) return failure.behind;
    const running = (this.#running ??= this.#run().finally(() => (this.#running = null)));
    // The caller may have stopped waiting by the time that it rejects.
    running.catch(() => undefined);
    return Promise.race([running, patience(withinMs).then(() => this.#behind(commit, [], ""))]);
  }

  /** Resolves when nothing is fetched any more. It does not break off a transfer: close the connections to the peers for that. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running?.catch(() => undefined);
  }

  /** The last recorded commit, if this repository's history lacks it. */
  async #missingCommit(): Promise<string | null> {
    const { home, store, writes } = this.#options;
    const last = backupsOf(store.world).last;
    if (last === null || writes()) return null;
    // If the head is that commit but is damaged, the reader of the repository reports it.
    const has = (await home.head().catch(orDamaged)) === last.commit || (await holds(home, last.commit));
    return has ? null : last.commit;
  }

  async #run(): Promise<Behind | null> {
    const { now, pause } = this.#options;
    for (const until = now() + roundsMs; ; await pause(roundMs)) {
      const behind = await this.#round();
      if (behind === null || this.#stopped || now() + roundMs >= until) {
        this.#lastFailure = behind === null ? null : { behind, until: now() + againMs };
        return behind;
      }
    }
  }

  async #round(): Promise<Behind | null> {
    const commit = await this.#missingCommit();
    if (commit === null) return null;
    const seen = await listCopies(this.#options.peers());
    // The writer's repository may be ahead already, but its history contains the commit.
    const writers = seen.filter(({ listing }) => listing?.writes === true);
    const holders = seen.filter(({ listing }) => listing?.head === commit);
    // A former leader may have written a newer commit and not recorded it, so a member can hold the commit below its head.
    const others = writers.length > 0 ? [] : seen.filter((copy) => copy.listing !== null && !holders.includes(copy));
    let why = "no member that answers holds it";
    for (const { peer } of [...writers, ...holders, ...others]) {
      try {
        if (await this.#fetch(peer)) return null;
      } catch (error) {
        why = `${peer.node}: ${errorText(error)}`;
      }
    }
    const names = holders.map(({ peer }) => peer.node);
    return this.#behind(commit, names, why);
  }

  /** Mirrors that peer's repository, and returns whether the recorded commit is then here. */
  async #fetch({ source }: PeerCopy): Promise<boolean> {
    const { home, stopTidying } = this.#options;
    await stopTidying();
    return home.exclusive(async () => {
      if (this.#stopped) return false;
      const commit = await this.#missingCommit();
      if (commit === null) return true;
      // List again under the lock: an older listing would roll back a repository that has advanced meanwhile.
      const listing = await source.listing();
      const { head, shallow } = listing;
      if (head === null) return false;
      const hasCommit = async () => containsAny(await home.repository(), { head, shallow }, [commit]);
      if (!listing.writes && head !== commit && !(await inspectSource(home, source, listing, hasCommit))) return false;
      await mirror(home, source, listing);
      return listing.writes || (await this.#missingCommit()) === null;
    });
  }

  #behind(commit: string, seen: readonly string[], why: string): Behind {
    const recorded = backupsOf(this.#options.store.world).last?.holders ?? [];
    const holders = seen.length > 0 ? seen : recorded.filter((name) => name !== this.#options.node);
    return { commit, holders: holders.toSorted(), why };
  }
}

function orDamaged(error: unknown): null {
  if (error instanceof ObjectDamaged) return null;
  throw error;
}
