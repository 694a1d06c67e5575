import * as current from "@aether/core/internal/restoration/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/restoration/state";
export const evolveRestoration = withAnyEvent(current.evolveRestoration);
export const evolveRestorationPart = withAnyEvent(current.evolveRestorationPart);
