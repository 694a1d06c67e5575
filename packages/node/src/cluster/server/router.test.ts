/** Routes that the daemon has never heard of are served from their declarations alone. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import * as Schema from "effect/Schema";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { pathPattern, readers, route, routeGroup, type Route } from "@aether/core/internal/kernel/route";
import { listQuery, Written } from "@aether/core/internal/kernel/route-shapes";
import { RemoveSetting } from "@aether/core/internal/cluster/setting/commands";
import { settingRoutes } from "@aether/core/internal/cluster/setting/routes";
import { setting } from "@aether/core/internal/cluster/setting/setting";
import { boxNoun } from "@aether/store/internal/events/testing/box-noun";
import { OneMember, operator } from "@aether/store/internal/events/testing/one-member";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { byName } from "@aether/core/internal/kernel/world";
import { makeGateway, type LeaderLink } from "../gateway/gateway.ts";
import { declaredHandlers } from "./declared-handlers.ts";
import { handleRaw, provide } from "./handler.ts";
import type { Call } from "./https-server.ts";
import { openRouter, type Router } from "./router.ts";
import { TenantRequests } from "./tenant-requests.ts";

const boxRoutes = routeGroup("boxes", "Boxes.", {
  add: route({
    method: "POST",
    path: "/boxes/{id}",
    roles: ["operator"],
    summary: "Add to a box, which may be new",
    params: { id: Schema.String },
    payload: Schema.Number,
    bodyBytesMax: 4,
    success: Written,
    readFirst: true,
    command: (world, { params: { id }, payload }) =>
      world.get(byName("box"), id) === undefined
        ? { type: "FillBox", id, content: payload }
        : { type: "AddToBox", id, amount: payload },
  }),
  list: route({
    method: "GET",
    path: "/things",
    roles: readers,
    summary: "Boxes and settings",
    query: { ...listQuery, not: Schema.optionalKey(Schema.String) },
    success: Schema.Unknown,
    list: {
      name: "things",
      tables: [byName("box"), byName("setting")],
      show: (rows, id, { query }) =>
        id === query.not ? undefined : [id, ...["box", "setting"].filter((noun) => rows.get(byName(noun), id))].join(" "),
    },
  }),
  faulty: route({
    method: "POST",
    path: "/faulty",
    roles: readers,
    summary: "Throws",
    success: Written,
    command: () => RemoveSetting.of("no key", {}),
  }),
  broken: route({ method: "GET", path: "/broken", roles: readers, summary: "Fails", raw: "text/plain", always: true }),
});

const routes: readonly Route[] = [...Object.values(boxRoutes.routes), ...Object.values(settingRoutes.routes)];
const server = createServer();
const onError = vi.fn<() => void>();
let member: OneMember;
let router: Router;
let notRunning: Rejection | null = null;

function callOf(req: IncomingMessage): Call {
  const url = new URL(req.url ?? "", "http://node");
  const found = routes.find(({ method, path }) => method === req.method && pathPattern(path).test(url.pathname)) as Route;
  const caller = req.headers["x-tenant"] === undefined ? operator : { ...operator, name: "deploy@shop" };
  return { caller, url, route: found, address: "" };
}

beforeAll(async () => {
  const registry = makeRegistry([boxNoun as Noun, setting]);
  member = await OneMember.start({ registry });
  member.lead();
  const { store } = member;
  const gateway = makeGateway({ store, link: {} as LeaderLink, now: () => performance.now(), random: () => 0 });
  const parts = { node: "n1", store, gateway, registry, cluster: { name: "c" }, clock: () => 0 };
  router = await openRouter({
    groups: [boxRoutes, settingRoutes],
    handlers: [
      ...provide(declaredHandlers(routes), () => parts),
      handleRaw(boxRoutes.routes.broken, () => Promise.reject(new Error("no disk"))),
    ],
    applied: () => notRunning ?? store.applied,
    // The clock stands still, so the bucket is not refilled.
    tenantRequests: new TenantRequests(
      () => 1,
      () => 0,
    ),
    onError,
  });
  server.on("request", (req, res) => router.onRequest(req, res, callOf(req)));
  server.on("upgrade", (req, socket, head) => router.onUpgrade(req, socket, head, callOf(req)));
  await once(server.listen(0, "127.0.0.1"), "listening");
});

afterEach(() => {
  notRunning = null;
  vi.restoreAllMocks();
});

afterAll(async () => {
  server.close().closeAllConnections();
  await router.close();
  await member.end();
});

const urlOf = (path: string): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;

async function ask(
  method: string,
  path: string,
  body: string | null = null,
  headers: Record<string, string> = {},
): Promise<object> {
  const answer = await fetch(urlOf(path), { method, body, headers: { "content-type": "application/json", ...headers } });
  return { status: answer.status, etag: answer.headers.get("etag"), ...((await answer.json()) as object) };
}

it("a tenant's request beyond its rate is delayed, and one far beyond it is refused", async () => {
  const askAsTenant = (method: string, path: string) => ask(method, path, null, { "x-tenant": "shop" });
  await askAsTenant("GET", "/things");
  const began = performance.now();
  expect(await askAsTenant("POST", "/faulty")).toMatchObject({ reason: "invalid" });
  expect(performance.now() - began).toBeGreaterThan(900);
  expect(await askAsTenant("GET", "/things")).toMatchObject({ status: 429, reason: "too_many" });
});

describe("a route that declares a command", () => {
  it("honours If-Match and Idempotency-Key, and sends the version as ETag", async () => {
    const put = (headers: Record<string, string>) => ask("PUT", "/v1/settings/a", '{"value":[1,null]}', headers);
    expect(await put({ "idempotency-key": "k" })).toMatchObject({ key: "a", value: [1, null], etag: '"1"', replayed: false });
    expect(await put({ "idempotency-key": "k" })).toMatchObject({ replayed: true });
    expect(await put({ "if-match": '"7"' })).toMatchObject({ status: 412, reason: "stale" });
  });

  it("chooses its command after a read barrier when it asks for one", async () => {
    vi.spyOn(member, "confirm").mockImplementationOnce(
      async () => void (await member.ask({ type: "FillBox", id: "late", content: 1 })),
    );
    expect(await ask("POST", "/boxes/late", "2")).toMatchObject({ answer: { content: 3 } });
  });

  it("answers with the refusal that a command's constructor throws", async () => {
    expect(await ask("POST", "/faulty")).toMatchObject({ status: 400, reason: "invalid" });
  });

  it("has its own limit for the body", async () => {
    expect(await ask("POST", "/boxes/b", "12345")).toMatchObject({ status: 413, reason: "too_large" });
  });

  it.each([
    ["a", "{}"],
    ["a", null],
    ["a", '{"value":1.10}'],
    ["a;b", '{"value":1}'],
    ["no%20key", '{"value":1}'],
  ])("refuses the key %s with the body %s as invalid", async (key, body) => {
    expect(await ask("PUT", `/v1/settings/${key}`, body)).toMatchObject({ status: 400, reason: "invalid" });
  });
});

describe("a route that declares a read", () => {
  it("takes the rest of the path, and waits for a barrier unless the read may be stale", async () => {
    await member.ask({ type: "SetSetting", id: "app/theme", value: 1 });
    const barrier = vi.spyOn(member, "confirm");
    expect(await ask("GET", "/v1/settings/app/theme?consistency=stale")).toMatchObject({ key: "app/theme", etag: '"1"' });
    expect(barrier).not.toHaveBeenCalled();
    expect(await ask("GET", "/v1/settings/app%2Ftheme")).toMatchObject({ key: "app/theme" });
    expect(barrier).toHaveBeenCalledOnce();
    expect(await ask("GET", "/v1/settings/none")).toMatchObject({ status: 404, index: member.store.applied });
  });
});

describe("a route that lists two tables", () => {
  it("merges them by id, and pages over the items that it shows", async () => {
    for (const id of ["t1", "t3", "t4"]) await member.ask({ type: "FillBox", id, content: 1 });
    for (const id of ["t2", "t3"]) await member.ask({ type: "SetSetting", id, value: 1 });
    expect(await ask("GET", "/things?prefix=t")).toMatchObject({ things: ["t1 box", "t2 setting", "t3 box setting", "t4 box"] });
    expect(await ask("GET", "/things?prefix=t&not=t1&limit=2")).toMatchObject({
      things: ["t2 setting", "t3 box setting"],
      next: "t3",
    });
    expect(await ask("GET", "/things?prefix=t&after=t2&not=t4&limit=1")).not.toHaveProperty("next");
  });

  it("shows both at one index when an entry is applied while one is sorted", async () => {
    const list = member.store.list.bind(member.store);
    vi.spyOn(member.store, "list").mockImplementationOnce(async (noun, range) => {
      await member.ask({ type: "SetSetting", id: "u", value: 1 });
      await member.ask({ type: "FillBox", id: "u", content: 1 });
      return list(noun, range);
    });
    expect(await ask("GET", "/things?prefix=u")).toMatchObject({ things: ["u box setting"] });
  });
});

describe("the router", () => {
  it("serves only routes marked always while no member runs, and survives a handler that throws", async () => {
    notRunning = reject("not_ready", "waiting", "");
    expect(await ask("GET", "/things")).toMatchObject({ status: 503, message: "waiting" });
    await expect(ask("GET", "/broken")).rejects.toThrow("fetch failed");
    expect(onError).toHaveBeenCalledWith(boxRoutes.routes.broken, new Error("no disk"));
  });

  it("refuses a websocket on a route that is none", async () => {
    await expect(once(new WebSocket(urlOf("/things")), "open")).rejects.toThrow("400");
  });
});
