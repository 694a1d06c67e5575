export * from "../../src/server/lists.ts";
export { type ListOf, listRows } from "../operations.ts";
