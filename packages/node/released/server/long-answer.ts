export * from "../../src/server/long-answer.ts";
export { streamed } from "../api-layers.ts";
