export * from "../../src/git/outgoing.ts";
export { type Ahead, aheadOf } from "../../src/git/ahead.ts";
