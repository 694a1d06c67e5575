import * as current from "@aether/node/internal/cluster/member/levels";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/member/levels";
export type { LevelStatus as LevelNotes } from "@aether/node/internal/cluster/member/levels";
export const settledLevel = withOwnWorld(current.settledLevel);
