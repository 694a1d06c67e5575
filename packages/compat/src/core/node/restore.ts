import * as current from "@aether/core/internal/node/restore";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/node/restore";
export const checkNodes = withOwnWorld(current.checkNodes);
