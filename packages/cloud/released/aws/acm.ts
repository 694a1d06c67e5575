export * from "../../src/aws/acm.ts";
export type { ImportRequest as ImportWish, IssueRequest as IssueWish } from "../../src/aws/acm.ts";
