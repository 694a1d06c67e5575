export * from "../../src/gcp/shapes.ts";
export { ProjectShape } from "../adapters.ts";
