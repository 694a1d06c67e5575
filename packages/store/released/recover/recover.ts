export * from "../../src/recover/recover.ts";
export type { RecoverRequest as RecoverWish } from "../../src/recover/recover.ts";
