import { expect, it } from "vitest";
import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { Api } from "../../base/context/api.ts";
import { blueprintText, buildPreview } from "../../delivery/deploy/preview.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { unknownNames } from "./unknown-names.ts";

function preview(text: string) {
  const parsed = parseBlueprint(`name = "shop"\n${text}`, { env: {}, isFile: () => false, readText: () => "" });
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return buildPreview(parsed.ok);
}

/** It refuses every other path. */
function apiWith(answers: Readonly<Record<string, object>>): Api {
  const call = async (_method: string, path: string): Promise<object> =>
    answers[path.replace(/\?.*/, "")] ?? Promise.reject(new Failure(exit.rejected, "forbidden", ""));
  const bytes = async (path: string) => [Buffer.from(JSON.stringify({ index: 1, ...(await call("GET", path)) }))];
  return { call, bytes } as unknown as Api;
}

it("a dry run prints what each service and job would run", () => {
  const all = preview(`[[services]]
    name = "web"
    image = "example.org/web:2"
    instances = 3
    memory = "1GiB"
    environment = { A = "two\\nlines", KEY = "\${secrets:key}" }
    ports = [{ name = "http", to = 80 }]
    routes = [
      { host = "shop.example.com", tls = "cluster" },
      { host = "b.io", tls = "acme", redirect_https = true, redirect_host = "c.io" },
      { path = "/api", strip_prefix = true },
    ]
    volumes = [{ name = "data", path = "/data", size = "2GiB" }]
    readiness = { path = "/up", interval = "1m30s", headers = { Accept = "text/plain" } }
    [[jobs]]
    name = "migrate"
    command = ["migrate", "a b"]
    before = ["web"]
    timeout = "5m"`);
  expect(blueprintText(all)).toMatchInlineSnapshot(`
    "web
      instances  3
      type       service, container
      image      example.org/web:2
      resources  cpu 0.5, memory 1 GiB
      routes     shop.example.com/ with TLS (redirects to https), b.io/ with TLS (redirects to https, redirects to c.io), */api (strips its path)
      variables  A=two\\nlines
                 KEY=\${secrets:key}
      ports      http: 80/http, at a free port of its node
      volumes    data at /data, 2 GiB
      readiness  GET /up on port http with Accept; every 90s, timeout 5s, grace 30s, failures 3

    migrate
      instances  1
      type       job, process
      timeout    5m
      command    migrate 'a b'
      resources  cpu 0.5, memory 256 MiB
      before     web

    "
  `);
});

const using = (keys: string, top = "") =>
  preview(
    `${top}\n[[services]]\nname = "web"\ncommand = "web"\n${keys}\n[[services]]\nname = "cache"\ncommand = "c"\nports = [{}]`,
  );

it("an unknown service gets a warning with the nearest name; those of the blueprint and the cluster get none", async () => {
  const api = apiWith({
    "/v1/services": { services: [{ name: "redis", tenant: null }] },
    "/v1/app-services": { services: [{ name: "db", tenant: null }] },
  });
  expect(await unknownNames(api, using('uses = ["cache", "db", "redis", "rediss", "cach", "mail"]'))).toEqual([
    "web uses rediss, and there is no such service; did you mean redis?",
    "web uses cach, and there is no such service; did you mean cache?",
    "web uses mail, and there is no such service; see: aether service list",
  ]);
  expect(await unknownNames(api, using('uses = ["db"]'), "acme")).toHaveLength(1);
});

it("an unknown secret gets a warning, unless a store is asked for it", async () => {
  const api = apiWith({
    "/v1/secrets": { secrets: [{ name: "shop/key" }, { name: "tenants/acme/token" }] },
    "/v1/secret-stores": { stores: [{ prefix: "apps/" }] },
  });
  const all = (...paths: string[]) => using(`environment.A = "${paths.map((path) => `\${secrets:${path}}`).join("")}"`);
  expect(await unknownNames(api, all("shop/key", "apps/db#word", "shop/keys", "no/such"))).toEqual([
    "the cluster has no secret shop/keys; did you mean shop/key?",
    "the cluster has no secret no/such; unless a node's file has it: aether secret set no/such -",
  ]);
  expect(await unknownNames(api, all("token", "shop/key"), "acme")).toEqual([
    expect.stringMatching(/set tenants\/acme\/shop\/key -$/),
  ]);
  expect(await unknownNames(apiWith({ "/v1/secrets": { secrets: [{ name: "token" }] } }), all("token"), "acme", "acme")).toEqual(
    [],
  );
  expect(await unknownNames(apiWith({}), all("no/such"))).toEqual([]);
  expect(await unknownNames(api, all("no/such"), "acme", "acme", ["no/such"])).toEqual([]);
});
