/** Decides which commits a push sends (its "line"), and whether they keep their ids or are sent as copies (copied-commits.ts). */
import { type Ahead, findCommitsAhead } from "./ahead.ts";
import { copiesOnto } from "./copied-commits.ts";
import type { Oid } from "./object.ts";
import { Diverged } from "./remote-faults.ts";
import type { Repository } from "./repository.ts";
import type { Steps } from "./steps.ts";

/** The result of an earlier push: our commit, and the id that it has at the remote. */
export interface PushedBefore {
  readonly commit: Oid;
  readonly as: Oid;
}

export interface Line extends Ahead {
  /** Null: the commits go as they are. Else each is made again (copied-commits.ts), the oldest of them on this parent. */
  readonly copied: { readonly parent: Oid | null } | null;
}

export interface HowToPush {
  /** Also over commits that are not ours, which are lost there then. */
  readonly force: boolean;
  /** Also after commits that are not ours, which stay. Copies of ours follow them. */
  readonly append: boolean;
  /** What the last push to this remote gave, null for none. */
  readonly before: PushedBefore | null;
}

export interface Asked extends HowToPush {
  readonly repository: Repository;
  readonly head: Oid;
  /** For messages. */
  readonly where: string;
  /** The commit that the remote's branch is at. */
  readonly theirs: Oid | null;
  /** Further commits that the remote is known to have. */
  readonly known: () => Promise<ReadonlySet<Oid>>;
  /** Whether the remote accepts a shallow history. */
  readonly takesCut: boolean;
  readonly steps: Steps;
}

/** Rejects with {@link Diverged} where the other one has commits that were never ours, unless the push appends or is forced. */
export async function lineFor(asked: Asked): Promise<Line> {
  const { repository, head, where, theirs, force, append, takesCut } = asked;
  const onward = await findCommitsAhead(repository, head, (oid) => oid === theirs);
  if (onward.common !== null) return { ...onward, copied: null };
  if (theirs !== null) {
    const line = await lineOnCopy(asked, theirs, onward);
    if (line !== null) return line;
    if (append) return { ...onward, copied: { parent: theirs } };
    if (!force) throw new Diverged(where, theirs);
  }
  const known = theirs === null ? new Set<Oid>() : await asked.known();
  const ahead = known.size === 0 ? onward : await findCommitsAhead(repository, head, (oid) => known.has(oid));
  return { ...ahead, copied: ahead.cut === null || takesCut ? null : { parent: null } };
}

/** Where theirs is the copy of a commit of ours, or one that was cut off here, the line goes on from it. Null where it is neither. */
async function lineOnCopy({ repository, head, before, steps }: Asked, theirs: Oid, onward: Ahead): Promise<Line | null> {
  const since = before === null ? onward : await findCommitsAhead(repository, head, (oid) => oid === before.commit);
  if (theirs === before?.as) return { ...since, copied: { parent: theirs } };
  if (before === null && since.cut === null) return null;
  // The remote may have accepted a push whose sender died before recording it. Copies have repeatable ids, so look for that one.
  for await (const { of, as } of copiesOnto(repository, since.commits, before?.as ?? null, steps)) {
    if (as !== theirs) continue;
    return { common: of, commits: since.commits.slice(0, since.commits.indexOf(of)), cut: null, copied: { parent: theirs } };
  }
  return null;
}
