import * as current from "@aether/node/internal/cluster/backup/copies";
import type { RepositoryHome } from "@aether/node/internal/cluster/backup/repository-home";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/backup/copies";
export const holdersOf = withOwnWorld(current.findHolders);

/** The caller names no cluster, so an empty repository takes only a history that has `last`. */
export function settleLine(
  home: RepositoryHome,
  last: string | null,
  peers: readonly current.PeerCopy[],
  patient: boolean,
): Promise<string | null> {
  const recorded = last === null ? null : { commit: last, clusterIds: [] };
  return current.settleLine(home, recorded, peers, patient);
}
