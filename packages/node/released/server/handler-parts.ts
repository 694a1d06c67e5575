export { type CallOf, type Running, askedOf } from "../api-layers.ts";
export type { WriteHeaders } from "../../src/server/handler.ts";
