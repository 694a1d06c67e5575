export * from "../../src/server/upgrade-handlers.ts";
export { upgradesGroup } from "../api-layers.ts";
