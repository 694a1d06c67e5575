import type * as current from "@aether/node/internal/cluster/runner/controller";

export * from "@aether/node/internal/cluster/runner/controller";

export interface NodeController extends current.NodeController {
  readonly watches: NonNullable<current.NodeController["watches"]>;
}
