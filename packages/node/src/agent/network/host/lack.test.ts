import { expect, it } from "vitest";
import { findAddressLack } from "./lack.ts";

it("a node whose workloads have an IPv6 address gets no router, and says what to set", () => {
  expect(findAddressLack("2001:db8::7")).toContain("set AETHER_WORKLOAD_HOST");
  expect(findAddressLack("192.0.2.7")).toBeNull();
});
