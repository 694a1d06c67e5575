export * from "../src/provider-of.ts";
export type { ProviderOptions as ProviderWish } from "../src/provider-of.ts";
