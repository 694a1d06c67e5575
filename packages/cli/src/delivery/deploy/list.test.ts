import { expect, it } from "vitest";
import { formatReason } from "./list.ts";

it("the history says to which release a rollback returns, unless it has a reason of its own", () => {
  expect(formatReason({ reason: "", returnsTo: 2 })).toBe("back to release 2");
  expect(formatReason({ reason: "web.0 crashed twice", returnsTo: 2 })).toBe("web.0 crashed twice");
  expect(formatReason({ reason: "" })).toBe("");
});

it("says what a release has changed, where no other reason stands", () => {
  expect(formatReason({ reason: "", changed: "environment.MODE" })).toBe("changed environment.MODE");
  expect(formatReason({ reason: "", returnsTo: 2, changed: "environment.MODE" })).toBe("back to release 2");
});
