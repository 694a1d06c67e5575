/** A git source of 0.6.0 pruned services and entrances without approval. It keeps doing so, as if it had been set with `pruneServing`. */
import { theCluster } from "../cluster/cluster/state.ts";
import { isRecord } from "../kernel/json.ts";
import type { Migration } from "../kernel/migration.ts";
import type { World } from "../kernel/world.ts";
import { gitSources, type GitSourceRow } from "../sources/git-source/state.ts";

type SourceSpec = GitSourceRow["spec"];

const firstLevelWithApproval = 7;

export const writeDownPruning: Migration<GitSourceRow> = {
  level: 9,
  noun: gitSources.name,
  row: withOldPruning,
  wanted(wanted, backupLevel) {
    if (backupLevel >= firstLevelWithApproval || !isRecord(wanted) || !isRecord(wanted["spec"])) return wanted;
    return wanted["spec"]["prune"] === true ? { ...wanted, spec: { ...wanted["spec"], pruneServing: true } } : wanted;
  },
};

/** The settings that count, also while the cluster is at level 8. Clients get these, so a change of another setting stores `pruneServing` too. */
export const resolveSpec = (world: World, row: GitSourceRow): SourceSpec => withOldPruning(row, world).spec;

export const prunesServing = (world: World, row: GitSourceRow): boolean => resolveSpec(world, row).pruneServing === true;

/** Such a source's backups of the levels 7 and 8 lack `pruneServing`, so a restore does not take that away. */
export const withPresentPruning = (world: World, present: GitSourceRow, restored: SourceSpec): SourceSpec =>
  restored.prune && prunesServing(world, present) ? { ...restored, pruneServing: true } : restored;

function withOldPruning(row: GitSourceRow, world: World): GitSourceRow {
  const { featureLevel = firstLevelWithApproval, dataProtectionIndex = 0 } = theCluster(world)?.row ?? {};
  const predatesApproval = featureLevel < firstLevelWithApproval || row.revision < dataProtectionIndex;
  if (!predatesApproval || !row.spec.prune || row.spec.pruneServing === true) return row;
  return { ...row, spec: { ...row.spec, pruneServing: true } };
}
