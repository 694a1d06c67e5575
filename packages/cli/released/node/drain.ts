export * from "../../src/node/drain.ts";
export type { DrainOptions as DrainWish } from "../../src/node/drain.ts";
