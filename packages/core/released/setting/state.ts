import * as current from "../../src/setting/state.ts";
import { withAnyEvent } from "../parameters.ts";

export * from "../../src/setting/state.ts";
export const evolveSetting = withAnyEvent(current.evolveSetting);
