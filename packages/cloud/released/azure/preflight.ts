export * from "../../src/azure/preflight.ts";
export { type PreflightParts, isPermitted } from "../../src/azure/preflight-parts.ts";
