export * from "../../src/backup/schedule.ts";
export { BackOff } from "../../src/runner/back-off.ts";
