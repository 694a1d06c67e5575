import * as current from "@aether/core/internal/cluster/setting/restore";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/setting/restore";
export const checkSettings = withOwnWorld(current.checkSettings);
