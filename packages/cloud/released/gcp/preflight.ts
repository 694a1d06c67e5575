export * from "../../src/gcp/preflight.ts";
export type { WantedMachine } from "../adapters.ts";
export type { PreflightParts } from "../../src/azure/preflight-parts.ts";
