import type { IncomingMessage } from "node:http";
import { expect, it } from "vitest";
import { Visitors } from "./visitor.ts";

it.each([
  [undefined, "192.0.2.7"],
  [["10.0.0.0/8"], "192.0.2.7"],
  [["192.0.2.0/24"], "10.1.2.3, 192.0.2.7"],
])("with the trusted proxies %j, an instance gets the X-Forwarded-For %s", (trustedProxies, chain) => {
  const request = { socket: { remoteAddress: "192.0.2.7" }, headers: { "x-forwarded-for": "10.1.2.3" } };
  const { headers } = new Visitors(trustedProxies).of(request as unknown as IncomingMessage, "");
  expect(headers.slice(0, 2)).toEqual(["x-forwarded-for", chain]);
});
