import * as current from "@aether/core/internal/setting/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/setting/state";
export const evolveSetting = withAnyEvent(current.evolveSetting);
