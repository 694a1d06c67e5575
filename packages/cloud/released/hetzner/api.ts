export * from "../../src/hetzner/api.ts";
export type { ServerType } from "../../src/hetzner/catalogue.ts";
