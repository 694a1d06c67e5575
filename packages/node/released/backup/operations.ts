export * from "../../src/backup/operations.ts";
export { readRestoration, recordDrill } from "../operations.ts";
