import * as current from "../../src/member/levels.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/member/levels.ts";
export type { LevelStatus as LevelNotes } from "../../src/member/levels.ts";
export const settledLevel = withOwnWorld(current.settledLevel);
