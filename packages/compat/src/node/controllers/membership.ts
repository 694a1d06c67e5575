import * as current from "@aether/node/internal/cluster/controllers/membership";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/controllers/membership";
export type {
  MembershipExecutor as MembershipKeeper,
  MembershipExecutorOptions as MembershipKeeperOptions,
} from "@aether/node/internal/cluster/controllers/membership";
export const makeMembershipKeeper = withOwnWorld(current.makeMembershipExecutor);
