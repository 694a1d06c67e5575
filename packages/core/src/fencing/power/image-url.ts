import type { Grammar } from "../../kernel/grammar.ts";

/** Where a BMC fetches virtual media. It stands in the log, so it can hold no password and no signed query. */
export const imageUrl: Grammar = {
  pattern: /^(?:https?|nfs|cifs):\/\/[\w.:[\]-]{1,260}\/[\w.~+/%-]{1,700}$/,
  expected: "a URL of http, https, nfs or cifs, without user or query",
};
