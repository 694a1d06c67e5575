export * from "../../src/hetzner/preflight.ts";
export type { WantedMachine } from "../adapters.ts";
