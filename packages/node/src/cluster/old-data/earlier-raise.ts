/**
 * A git source that was last set before the cluster reached feature level 7 keeps its way of pruning. Release 0.7.0 has noted that moment
 * in no row, so the raise to level 8 takes it from the log.
 */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { clusters, featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { gitSources } from "@aether/core/internal/sources/git-source/state";
import type { EventStore } from "@aether/store/internal/types";
import { entryBatches } from "../../base/http/entry-batches.ts";

/** The field for `RaiseFeatureLevel`. It is left out if no source is that old, or if the log no longer reaches back so far. */
export async function findEarlierRaise(store: EventStore, cluster: string): Promise<{ readonly dataProtectionIndex?: number }> {
  const { world } = store;
  if (featureLevelOf(world) !== 7) return {};
  const revisions = [...world.all(gitSources)].filter(({ row }) => row.spec.prune).map(({ row }) => row.revision);
  if (revisions.length === 0) return {};

  const { first, historyFirst } = store.stats();
  const from = Math.max(first, historyFirst, Math.min(...revisions));
  const to = world.get(clusters, cluster)?.index ?? 0;
  for await (const entries of entryBatches(store, { from, to, limit: to, thing: `${clusters.name}/${cluster}` })) {
    // Git sources came with level 6, so only one raise can follow a source's revision.
    const raise = entries.find(({ events }) => events.some(({ type }) => type === FeatureLevelRaised.type));
    if (raise !== undefined) return { dataProtectionIndex: raise.index };
  }
  return {};
}
