import * as current from "@aether/core/internal/cluster/restoration/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/cluster/restoration/state";
export const evolveRestoration = withAnyEvent(current.evolveRestoration);
export const evolveRestorationPart = withAnyEvent(current.evolveRestorationPart);
