export * from "../src/types.ts";
export type { LogPosition as Moment } from "../src/types.ts";
