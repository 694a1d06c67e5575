export type { Bootstrap } from "../adapters.ts";
export { type Did, Steps } from "../../src/provision/steps.ts";
