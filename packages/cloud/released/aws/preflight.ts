export * from "../../src/aws/preflight.ts";
export type { WantedMachine } from "../adapters.ts";
