export * from "../../src/instance/state.ts";
export { failedAttemptsMax as fruitlessMax } from "../../src/instance/state.ts";
