export * from "../../src/aws/sts.ts";
export type { RoleRequest as RoleWish } from "../../src/aws/sts.ts";
