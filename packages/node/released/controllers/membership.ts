import * as current from "../../src/controllers/membership.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/controllers/membership.ts";
export type {
  MembershipExecutor as MembershipKeeper,
  MembershipExecutorOptions as MembershipKeeperOptions,
} from "../../src/controllers/membership.ts";
export const makeMembershipKeeper = withOwnWorld(current.makeMembershipExecutor);
