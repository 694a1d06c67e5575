export * from "../../src/server/operator-handlers.ts";
export { operatorsGroup } from "../api-layers.ts";
