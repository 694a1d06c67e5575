import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { clientRoutes } from "@aether/core/internal/api/client-routes";
import { clientOf, type Api } from "./api.ts";

const echo: Pick<Api, "call"> = { call: async <A>(...request: unknown[]) => request as A };

it("escapes the path and the query, and leaves out what is undefined", async () => {
  const { log, settings } = clientOf(echo);
  expect(await log.history("setting", "a/b?c", { query: { from: 0, limit: undefined }, timeoutMs: 5 })).toEqual([
    "GET",
    "/v1/history/setting/a%2Fb%3Fc?from=0",
    { timeoutMs: 5 },
  ]);
  expect(await settings.list({ query: { prefix: "a&b=c" } })).toEqual(["GET", "/v1/settings?prefix=a%26b%3Dc", {}]);
  expect(await settings.put("k", { body: { value: 1 } })).toEqual(["PUT", "/v1/settings/k", { body: { value: 1 } }]);
});

it("has no group that the client's own functions would hide", () => {
  expect(Object.keys(clientRoutes).filter((group) => ["events", "close", "then"].includes(group))).toEqual([]);
});

it("is how commands call the API: none names a method and path itself", () => {
  const cwd = join(import.meta.dirname, "../..");
  const untyped = globSync("**/*.ts", { cwd })
    .filter((file) => !/\.test\.ts$|\btesting\//.test(file))
    .filter((file) => /\.call(?:<|\(\s*"[A-Z]+")/.test(readFileSync(join(cwd, file), "utf8")));
  expect(untyped).toEqual([]);
});
