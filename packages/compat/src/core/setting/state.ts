import * as current from "@aether/core/internal/cluster/setting/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/cluster/setting/state";
export const evolveSetting = withAnyEvent(current.evolveSetting);
