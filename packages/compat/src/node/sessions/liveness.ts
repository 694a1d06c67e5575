import * as current from "@aether/node/internal/cluster/agent-sessions/lost-node-detector";
import { watchedNouns } from "../../watches.ts";

export type { LivenessPorts } from "@aether/node/internal/cluster/agent-sessions/lost-node-detector";

export class Liveness extends current.Liveness {
  readonly watches = watchedNouns();
}
