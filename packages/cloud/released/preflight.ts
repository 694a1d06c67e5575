export * from "../src/preflight.ts";
export type { PreflightRequest as PreflightWish } from "../src/preflight.ts";
