/** Which artifacts the kept backups name. */
import { artifactBackup, isDesiredArtifact } from "@aether/core/internal/workloads/artifact/restore";
import { parseThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { registry } from "@aether/core/internal/registry";
import { changedFiles } from "@aether/store/internal/backup/changed-files";
import { readBlobText } from "@aether/store/internal/backup/reading";
import type { Repository } from "@aether/store/internal/git/repository";
import { Steps } from "@aether/store/internal/git/steps";
import { ownPace } from "@aether/store/internal/pace";

/** Sizes by digest. It reads only what differs from one commit to the next. */
export async function artifactsInBackups(repository: Repository, signal: AbortSignal): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  const steps = new Steps(ownPace(), signal);
  let newer: string | null = null;
  for await (const { commit } of repository.log(Infinity)) {
    for await (const { path, to } of changedFiles(repository, newer, commit.tree, (name) => name === artifactBackup.folder)) {
      if (to === null) continue;
      const { id, wanted } = parseThing(registry, path, await readBlobText(repository, to));
      if (isDesiredArtifact(wanted)) found.set(id, wanted.bytes);
      if (steps.due) await steps.rest();
    }
    newer = commit.tree;
    if (steps.due) await steps.rest();
  }
  return found;
}
