export * from "../../src/server/api-server.ts";
export { bodyBytesMax } from "@aether/core/kernel/route";
export { makeApiServer } from "../api-layers.ts";
