import { emptyView } from "@aether/node/internal/agent/link/view";
import * as current from "@aether/node/internal/agent/storage/replication/replicator";

export type ReplicatorOptions = Omit<current.ReplicatorOptions, "view">;

/** The caller gives no view, so no volume counts as the kept copy of a migration. */
export class Replicator extends current.Replicator {
  constructor(options: ReplicatorOptions) {
    super({ ...options, view: () => emptyView });
  }
}
