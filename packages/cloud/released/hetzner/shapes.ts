export * from "../../src/hetzner/shapes.ts";
export { NamedList } from "../adapters.ts";
