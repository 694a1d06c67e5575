export * from "../../src/controllers/membership.ts";
export {
  type MembershipExecutor as MembershipKeeper,
  type MembershipExecutorOptions as MembershipKeeperOptions,
  makeMembershipExecutor as makeMembershipKeeper,
} from "../../src/controllers/membership.ts";
