import { describe, expect, it } from "vitest";
import { browserRefusal, readToken } from "./browser-rules.ts";

const admits = (host: string | undefined, origin?: string, scheme: "http" | "https" = "http"): boolean =>
  browserRefusal({ host, origin }, { scheme, origins: () => ["http://127.0.0.1:15002"] }) === null;

describe("a browser's request", () => {
  it.each(["127.0.0.1:15001", "LOCALHOST:8400", "[::1]:15001"])("is taken under %s", (host) => expect(admits(host)).toBe(true));

  it.each([
    undefined,
    "",
    "evil.example:15001",
    "127.0.0.1.evil.example",
    "localhost.evil.example",
    "evil.example@127.0.0.1",
    "127.0.0.1/x",
    "[::1",
  ])("is refused under %s", (host) => expect(admits(host)).toBe(false));

  it("may name any host under TLS, and comes from its own origin or a member's", () => {
    expect(admits("fleet.example:16400", "https://fleet.example:16400", "https")).toBe(true);
    const origins = [
      "http://127.0.0.1:15001",
      "http://127.0.0.1:15002",
      "http://127.0.0.1:15003",
      "https://127.0.0.1:15001",
      "null",
      "",
    ];
    expect(origins.map((origin) => admits("127.0.0.1:15001", origin))).toEqual([true, true, false, false, false, false]);
  });

  it("has its token in a header, and never where the answer would repeat it", () => {
    const headers = [
      { authorization: "bearer  t" },
      { "sec-websocket-protocol": "aether, bearer.t" },
      { "sec-websocket-protocol": "bearer.t" },
      { cookie: "t" },
    ];
    expect(headers.map(readToken)).toEqual(["t", "t", "", ""]);
  });
});
