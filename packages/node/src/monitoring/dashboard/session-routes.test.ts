import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { allRoutes, routeGroups } from "@aether/core/internal/api/routes";
import { pathPattern } from "@aether/core/internal/kernel/route";
import { describe, expect, it } from "vitest";
import { sessionRoutes } from "./session-routes.ts";

const textOf = (pattern: string): string =>
  globSync(join(import.meta.dirname, pattern))
    .map((path) => readFileSync(path, "utf8"))
    .join("\n");

describe("a session of the dashboard", () => {
  it("may call every route that the page names", () => {
    const named = [...textOf("../../../page/**/*.ts*").matchAll(/apiPaths\.(\w+)\.(\w+)/g)];
    const refused = named.filter(([, group, key = ""]) => {
      const route = routeGroups.find(({ name }) => name === group)?.routes[key];
      return route === undefined || !sessionRoutes.has(route);
    });
    expect([named.length > 20, refused.map(([text]) => text)]).toEqual([true, []]);
  });

  it("may press the button of every condition", () => {
    const paths = [...textOf("../../../../core/src/*/*/conditions.ts").matchAll(/post\([^,]+, ["`](\/v1\/[^"`]+)/g)].map(
      ([, path = ""]) => path.replace("${verb}", "promote").replace(/\$\{[^}]+\}/g, "x"),
    );
    const posts = [...sessionRoutes].filter(({ method }) => method === "POST");
    expect(paths.length).toBeGreaterThan(5);
    expect(paths.filter((path) => !posts.some((route) => pathPattern(route.path).test(path)))).toEqual([]);
  });

  it.each([
    "POST /v1/commands",
    "GET /v1/stream",
    "POST /v1/dashboard/links",
    "POST /v1/certificate/renew",
    "POST /v1/image-tokens",
    "POST /v1/operators",
    "PUT /v1/oidc",
    "POST /v1/rotation",
    "PUT /v1/member/bundle",
    "PUT /v1/otlp",
    "PUT /v1/operators/{name}/admin",
    "PUT /v1/signers",
    "PUT /v1/git-sources/{name}",
    "PUT /v1/secret-stores/{name}",
    "GET /v1/backup/repository/{file}",
    "GET /v1/dashboard/tunnel",
  ])("may not %s", (line) => {
    const routes = allRoutes.filter(({ method, path }) => `${method} ${path}` === line);
    expect(routes.map((route) => sessionRoutes.has(route))).toEqual([false]);
  });
});
