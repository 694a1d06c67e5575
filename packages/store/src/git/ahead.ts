/** How far our history has gone on from what another repository has. */
import type { Commit, Oid } from "./object.ts";
import type { Repository } from "./repository.ts";

/** How our newest commit stands to what another repository has. */
export interface Ahead {
  /** Our newest commit that the other one has too, null when there is none. */
  readonly common: Oid | null;
  /** The commits that it lacks, newest first. */
  readonly commits: readonly Oid[];
  /** Where the history that we have ends before that, cut off; null when it does not. */
  readonly cut: Oid | null;
}

/** `theirs`: whether the other one has a commit, and so all that it needs. */
export async function findCommitsAhead(repository: Repository, head: Oid, theirs: (oid: Oid) => boolean): Promise<Ahead> {
  const commits: Oid[] = [];
  const boundary = await repository.boundary();
  let cut: { readonly oid: Oid; readonly kept: number } | null = null;
  for (let oid: Oid | undefined = head; oid !== undefined;) {
    if (theirs(oid)) return { common: oid, commits, cut: null };
    // what was cut off lies there until packs are next brought together
    if (cut !== null && !(await repository.has(oid))) return { common: null, commits: commits.slice(0, cut.kept), cut: cut.oid };
    const { parents }: Commit = await repository.commit(oid);
    commits.push(oid);
    if (boundary.has(oid) && parents.length > 0) cut ??= { oid, kept: commits.length };
    [oid] = parents;
  }
  return { common: null, commits, cut: null };
}
