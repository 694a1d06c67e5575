import { expect, it } from "vitest";
import { describeBundle } from "./machine.ts";

const build = { commit: "1111111", daemonSha256: "a".repeat(64) };

it("a result names the commit of the bundle, and the checkout's where that is another", () => {
  expect(describeBundle(build.daemonSha256, build, "1111111")).toBe("1111111");
  expect(describeBundle(build.daemonSha256, build, "2222222")).toBe("1111111 (sources at 2222222)");
});

it("a bundle that the last build did not make is named by its digest", () => {
  expect(describeBundle("b".repeat(64), build, "1111111")).toBe("sha256:bbbbbbbbbbbb (sources at 1111111)");
});
