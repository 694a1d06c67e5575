export * from "../../src/git/smart-http.ts";
export { Refused, Unreachable } from "../../src/git/remote-faults.ts";
