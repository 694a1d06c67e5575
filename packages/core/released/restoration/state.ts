import * as current from "../../src/restoration/state.ts";
import { withAnyEvent } from "../parameters.ts";

export * from "../../src/restoration/state.ts";
export const evolveRestoration = withAnyEvent(current.evolveRestoration);
export const evolveRestorationPart = withAnyEvent(current.evolveRestorationPart);
