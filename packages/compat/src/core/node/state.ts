import * as current from "@aether/core/internal/node/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/node/state";
export const evolveNode = withAnyEvent(current.evolveNode);
