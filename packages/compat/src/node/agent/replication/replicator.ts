import { emptyView } from "@aether/node/internal/agent/link/view";
import * as current from "@aether/node/internal/agent/storage/replication/replicator";
import { withField } from "../../../core/parameters.ts";

export type ReplicatorOptions = Omit<current.ReplicatorOptions, "view">;

const readEmptyView = () => emptyView;

/** The caller gives no view, so no volume counts as the kept copy of a migration. */
export class Replicator extends current.Replicator {
  constructor(options: ReplicatorOptions) {
    super(withField(options, "view", () => readEmptyView) as current.ReplicatorOptions);
  }
}
