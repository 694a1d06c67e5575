export * from "../../src/api/endpoint.ts";
export { write } from "../adapters.ts";
export { wholeNumber } from "../../src/kernel/route-shapes.ts";
