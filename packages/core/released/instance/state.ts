import * as current from "../../src/instance/state.ts";
import { withAnyEvent } from "../parameters.ts";

export * from "../../src/instance/state.ts";
export { failedAttemptsMax as fruitlessMax } from "../../src/instance/state.ts";
export const evolveInstance = withAnyEvent(current.evolveInstance);
