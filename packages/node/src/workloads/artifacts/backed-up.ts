/** Which artifacts the kept backups name, and which of those the members keep. */
import type { Retention } from "@aether/core/internal/cluster/cluster/retention";
import { artifactBackup, isDesiredArtifact } from "@aether/core/internal/workloads/artifact/restore";
import { parseThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { registry } from "@aether/core/internal/registry";
import { changedFiles } from "@aether/store/internal/backup/changed-files";
import { readBlobText } from "@aether/store/internal/backup/reading";
import type { Repository } from "@aether/store/internal/git/repository";
import { Steps } from "@aether/store/internal/git/steps";
import { ownPace } from "@aether/store/internal/pace";

export interface BackedUpArtifact {
  readonly digest: string;
  readonly bytes: number;
  /** The time of the first backup without it, or else of the newest. In a quiet cluster, the last backup with it can be months older. */
  readonly namedUntilMs: number;
  readonly isInNewestBackup: boolean;
}

/** Those of the newest backups come first. It reads only what differs from one commit to the next. */
export async function listBackedUpArtifacts(repository: Repository, signal: AbortSignal): Promise<readonly BackedUpArtifact[]> {
  const found = new Map<string, BackedUpArtifact>();
  const steps = new Steps(ownPace(), signal);
  let newer: { readonly tree: string; readonly at: number } | null = null;
  for await (const { commit } of repository.log(Infinity)) {
    const changes = changedFiles(repository, newer?.tree ?? null, commit.tree, (name) => name === artifactBackup.folder);
    for await (const { path, to } of changes) {
      if (to === null) continue;
      const { id, wanted } = parseThing(registry, path, await readBlobText(repository, to));
      if (isDesiredArtifact(wanted) && !found.has(id))
        found.set(id, {
          digest: id,
          bytes: wanted.bytes,
          namedUntilMs: 1_000 * (newer ?? commit).at,
          isInNewestBackup: newer === null,
        });
      if (steps.due) await steps.rest();
    }
    newer = commit;
    if (steps.due) await steps.rest();
  }
  return [...found.values()];
}

/** The newest old builds that the limits allow. A cluster must be able to return to its newest backup, so what that names stays anyway. */
export function selectKeptBuilds(
  builds: readonly BackedUpArtifact[],
  { ageMs = Infinity, bytesMax = Infinity }: Retention,
  nowMs: number,
): readonly BackedUpArtifact[] {
  const kept: BackedUpArtifact[] = [];
  let room = bytesMax;
  for (const build of builds) {
    const isAllowed = nowMs - build.namedUntilMs <= ageMs && build.bytes <= room;
    if (isAllowed) room -= build.bytes;
    if (isAllowed || build.isInNewestBackup) kept.push(build);
  }
  return kept;
}
