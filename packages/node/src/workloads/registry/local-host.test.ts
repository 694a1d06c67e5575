import { expect, it } from "vitest";
import { isLocalHost } from "./local-host.ts";

it("knows this machine and link-local addresses in their spellings", () => {
  const own = ["127.0.0.1:5000", "127.1", "0.0.0.0:5000", "localhost.", "a.localhost", "[::1]:5000", "[::ffff:7f00:1]"];
  const others = ["docker.io", "10.0.0.5:5000", "[2001:db8::1]", "localhost.example.org"];
  const local = [...own, "169.254.1.1", "[fe80::1]"];
  expect([...local, ...others].filter(isLocalHost)).toEqual(local);
});
