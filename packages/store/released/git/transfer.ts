export * from "../../src/git/transfer.ts";
export { Diverged } from "../../src/git/remote-faults.ts";
