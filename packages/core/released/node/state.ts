import * as current from "../../src/node/state.ts";
import { withAnyEvent } from "../parameters.ts";

export * from "../../src/node/state.ts";
export const evolveNode = withAnyEvent(current.evolveNode);
