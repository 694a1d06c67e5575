export * from "../../src/node/shutdown.ts";
export type { ShutdownOptions as ShutdownWish } from "../../src/node/shutdown.ts";
