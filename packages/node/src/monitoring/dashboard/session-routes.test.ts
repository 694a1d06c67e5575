import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { allRoutes, routeGroups } from "@aether/core/internal/api/routes";
import { pathPattern } from "@aether/core/internal/kernel/route";
import { applyRoutes } from "@aether/core/internal/sources/apply/routes";
import { secretRoutes } from "@aether/core/internal/workloads/secret/routes";
import { describe, expect, it, onTestFinished } from "vitest";
import { reject } from "@aether/core/internal/kernel/command";
import { handle } from "../../cluster/server/handler.ts";
import { openRouter } from "../../cluster/server/router.ts";
import { sessionRoutes } from "./session-routes.ts";
import { Site, type SiteParts } from "./site.ts";

/** A site on which each token is the name of an operator, and each handler answers 409. */
async function serveSite(): Promise<string> {
  const groups = [applyRoutes, secretRoutes];
  const handlers = routeGroups
    .filter((group) => groups.some(({ name }) => name === group.name))
    .flatMap(({ routes }) => Object.values(routes).map((route) => handle(route, () => reject("conflict", "it was let through"))));
  const router = await openRouter({ groups, handlers, applied: () => 1, onError: () => undefined });
  const sessions = {
    authenticate: async (name: string) => ({ row: { name, role: "operator" } }),
    holds: () => true,
    rightsOf: () => ({}),
  };
  const server = createServer();
  new Site({ ...router, sessions } as unknown as SiteParts).serve(server, { scheme: "http", origins: () => [] });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => (server.close().closeAllConnections(), router.close()));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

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

  it("neither sends nor changes the members' own secrets", async () => {
    const origin = await serveSite();
    const ask = async (method: string, path: string, body?: object, name = "ann") => {
      const headers = { authorization: `Bearer ${name}`, "content-type": "application/json" };
      const answer = await fetch(origin + path, { method, headers, body: body === undefined ? null : JSON.stringify(body) });
      return ((await answer.json()) as { reason: string }).reason;
    };
    const apply = (kinds: string[], more = {}) =>
      ask("PUT", "/v1/objects", {
        objects: kinds.map((kind) => ({ kind, name: "a", spec: {} })),
        revision: "0".repeat(16),
        ...more,
      });
    const set = (path: string, name?: string) => ask("PUT", `/v1/secrets/${path}`, { base64: "eA==" }, name);
    const refused = [
      apply(["workload", "receiver"]),
      apply(["fencing"]),
      apply([], { owner: "team", prune: true }),
      ...["aether-login/client", "vault%2Ftoken", "Aether-Git/key", "alerts/hook", "bmc/n1"].map((path) => set(path)),
      ask("DELETE", "/v1/secrets/vault/token?force=true"),
    ];
    expect(await Promise.all(refused)).toEqual(refused.map(() => "forbidden"));
    const passed = [
      apply(["workload", "pool"]),
      set("shop/db"),
      set("alerts/own", "bob@shop"),
      ask("DELETE", "/v1/secrets/shop/db"),
    ];
    expect(await Promise.all(passed)).toEqual(passed.map(() => "conflict"));
  });

  it.each([
    "POST /v1/commands",
    "GET /v1/stream",
    "POST /v1/dashboard/links",
    "POST /v1/certificate/renew",
    "POST /v1/image-tokens",
    "POST /v1/operators",
    "POST /v1/host-keys/{name}/accept",
    "PUT /v1/oidc",
    "POST /v1/rotation",
    "PUT /v1/member/bundle",
    "PUT /v1/otlp",
    "PUT /v1/log-sinks/{name}",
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
