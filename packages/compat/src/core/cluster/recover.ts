import * as current from "@aether/core/internal/cluster/cluster/recover";
import { withOwnWorld } from "../parameters.ts";

export type { Recovering } from "@aether/core/internal/cluster/cluster/recover";
export const decideRecover = withOwnWorld(current.decideRecover);
export const freshMember = withOwnWorld(current.freshMember);
