import { expect, it, onTestFinished, vi } from "vitest";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { sideHeader } from "@aether/core/internal/delivery/routing/plan";
import type { HttpRoute } from "@aether/core/internal/delivery/routing/spec";
import type { EntrancePorts } from "./ports.ts";
import { repeatRequest } from "./repeat-request.ts";
import { SharedErrors } from "./shared-errors.ts";
import { routingOf } from "./testing/instance.ts";

const instance = { id: "old", host: "127.0.0.1", port: 1 };
const clock = { after: () => () => undefined } as unknown as EntrancePorts["clock"];

async function compare(request: string, guard: Partial<HttpRoute> = {}, failingSides = ["new"]) {
  const repeat = vi.fn<typeof repeatRequest>(async () => 500);
  const sides = ["old", "new"].map((name) => ({ name, weight: 5_000, instances: [instance] }));
  const rules = [{ by: "header", name: sideHeader, value: "stable", side: "old" }] as const;
  const web = routingOf(sides, { rules, routes: [{ host: "*", path: "/", ...guard }] });
  const failures = [{ request, count: 10 }];
  const readings = failingSides.map((side) => ({ ...noTraffic, routing: "web", side, series: "a", failures }));
  const [reading] = await new SharedErrors({ clock, repeatRequest: repeat }).addTo(readings, { web });
  return { repeated: repeat.mock.calls.length, shared: reading?.sharedErrors };
}

it.each(["/", "/order/abc", "/fail/new", "/api/v1/orders/42/", "/index.html"])("repeats a request for %s", async (path) => {
  expect(await compare(`GET shop.test:8080 ${path}`)).toEqual({ repeated: 1, shared: 10 });
});

it.each([
  ["POST shop.test /order", {}],
  ["GET shop.test /login?token=abc", {}],
  ["GET shop.test /confirm/9f3aC1x7", {}],
  ["GET shop.test /confirm/493817", {}],
  ["GET shop.test /admin /public", {}],
  ["GET shop.test /order", { passwordSecret: "staff" }],
  ["GET shop.test /order", { allow: ["10.0.0.0/8"] }],
])("does not repeat %s %j, and goes by the stable release's own failures", async (request, guard) => {
  expect(await compare(request, guard)).toEqual({ repeated: 0, shared: 0 });
  expect(await compare(request, guard, ["new", "old"])).toEqual({ repeated: 0, shared: 10 });
});

it("a repeated request does not pass for one from inside the cluster", async () => {
  const server = createServer(({ headers }, answer) => answer.writeHead("x-forwarded-for" in headers ? 403 : 200).end());
  onTestFinished(() => void server.close());
  await once(server.listen(0, instance.host), "listening");
  const { port } = server.address() as AddressInfo;
  expect(await repeatRequest({ instance: { ...instance, port }, isHttps: false, method: "GET", host: "a", url: "/" })).toBe(403);
});
