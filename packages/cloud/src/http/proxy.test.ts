import { expect, it } from "vitest";
import { proxyFor, type Environment } from "./proxy.ts";

const both = { HTTPS_PROXY: "secure:1", HTTP_PROXY: "http://plain:2" };
const via = (url: string, env: Environment = both) => proxyFor(new URL(url), env)?.shown ?? "direct";

it("takes the variable of the scheme, the lower-case one first, and then ALL_PROXY", () => {
  expect([via("https://a.example"), via("http://a.example")]).toEqual(["secure:1", "plain:2"]);
  expect(via("https://a.example", { ...both, https_proxy: "http://joe:s3cret@lower:3" })).toBe("lower:3");
  expect(via("https://a.example", { https_proxy: "", ALL_PROXY: "all:4" })).toBe("all:4");
  expect(via("http://a.example", { HTTPS_PROXY: "secure:1" })).toBe("direct");
});

it.each([
  ...["localhost", "shop.localhost:8080", "LOCALHOST.", "127.8.0.1", "2130706433", "0.0.0.0", "[::1]:8200", "[::ffff:127.0.0.1]"],
  ...["169.254.169.254", "169.254.170.23", "[fd00:ec2::254]", "metadata.google.internal", "[fe80::1]"],
])("never sends %s to a proxy", (host) => expect(via(`http://${host}/`)).toBe("direct"));

it.each([
  ["*", "a.example", "direct"],
  ["corp.example", "vault.corp.example", "direct"],
  ["x, .Corp.example", "corp.example", "direct"],
  ["*.corp.example", "vault.corp.example", "direct"],
  ["corp.example", "notcorp.example", "secure:1"],
  ["corp.example:443", "corp.example", "direct"],
  ["corp.example:8200", "corp.example", "secure:1"],
  ["10.0.0.0/8", "10.1.2.3", "direct"],
  ["10.0.0.0/8", "11.1.2.3", "secure:1"],
  ["10.0.0.1-10.0.0.9", "10.0.0.5", "direct"],
  ["2.3", "10.1.2.3", "secure:1"],
  ["2001:db8::/32", "[2001:db8::7]", "direct"],
  ["[2001:db8::7]:443", "[2001:db8::7]", "direct"],
  ["10.0.0.0/99,,/", "10.1.2.3", "secure:1"],
])("NO_PROXY=%s: %s goes %s", (NO_PROXY, host, way) => expect(via(`https://${host}/`, { ...both, NO_PROXY })).toBe(way));

it("refuses a proxy that it cannot speak to, without showing its password", () => {
  expect(() => via("https://a.example", { ALL_PROXY: "socks5://joe:s3cret@p:1" })).toThrow(/^ALL_PROXY [^@]* but socks5; /);
  expect(() => via("https://a.example", { HTTPS_PROXY: "joe:s3cret@" })).toThrow(/^HTTPS_PROXY is no URL; [^@]*$/);
  expect(via("https://a.example", { ALL_PROXY: "socks5://p:1", no_proxy: "a.example" })).toBe("direct");
});
