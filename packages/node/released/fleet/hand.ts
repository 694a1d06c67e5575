export { type PeriodicTask as Chore, atOnce } from "../../src/fleet/executor.ts";
