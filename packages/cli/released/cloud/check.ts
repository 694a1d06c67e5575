export * from "../../src/cloud/check.ts";
export type { Checked } from "../../src/cloud/checks.ts";
