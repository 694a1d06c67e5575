/** A source of 0.6.0 pruned services and entrances without approval, and keeps doing so. Volumes with data always need an approval. */
import { supports } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { withOldPruning } from "../../old-data/source-pruning.ts";
import type { SourceSpec } from "./spec.ts";
import type { GitSourceRow } from "./state.ts";

/** The settings that count. Clients get these, so a change of another setting stores `pruneServing` too. */
export const resolveSpec = (world: World, row: GitSourceRow): SourceSpec => withOldPruning(row, world).spec;

export const prunesServing = (world: World, row: GitSourceRow): boolean =>
  !supports(world, "dataProtection") || resolveSpec(world, row).pruneServing === true;

/** The backups of a source of 0.6.0 lack `pruneServing`, so a restore does not take that away. */
export const withPresentPruning = (world: World, present: GitSourceRow, restored: SourceSpec): SourceSpec =>
  restored.prune && resolveSpec(world, present).pruneServing === true ? { ...restored, pruneServing: true } : restored;
