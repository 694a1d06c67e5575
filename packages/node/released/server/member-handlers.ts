export * from "../../src/server/member-handlers.ts";
export { memberGroup } from "../api-layers.ts";
