import { nodeName } from "@aether/core/internal/kernel/grammar";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { checkedAddresses, nameOfHost } from "./join-settings.ts";

it("makes a node's name of any host name", async () => {
  const hosts = ["Web_01.example.org", "Büro-PC", "3f2a9c", "10.0.0.7", "服务器"];
  expect(hosts.map((host) => nameOfHost(host))).toEqual(["web-01", "buro-pc", "node-3f2a9c", "node-10-0-0-7", "node"]);
  const any = fc.string({ maxLength: 64, size: "max" });
  await fc.assert(
    fc.property(any, fc.constantFrom("", "-0a1b2c"), (host, suffix) => nodeName.pattern.test(nameOfHost(host, suffix))),
  );
});

it("reads addresses as people paste them, and does not repeat a token that stands in their place", () => {
  expect(checkedAddresses("a:1, https://b:2/,[::1]:3,a:1\r\n")).toEqual(["a:1", "b:2", "[::1]:3"]);
  expect(() => checkedAddresses("a:1,b")).toThrow('"b" is not HOST:PORT');
  expect(() => checkedAddresses(`aether1.${"a".repeat(32)}`)).toThrow("a token is not HOST:PORT");
});
