import { once } from "node:events";
import { PassThrough } from "node:stream";
import { tenantRoutes } from "@aether/core/internal/workloads/tenant/routes";
import { assert, expect, it } from "vitest";
import { TenantRequests } from "./tenant-requests.ts";

function makeMember(rate: number) {
  const clock = { now: 0 };
  const requests = new TenantRequests(
    () => rate,
    () => clock.now,
    ({ name }) => (name.includes(".run-") ? { scope: { applications: name.split(".", 1) } } : {}),
  );
  const ask = (name: string, route: "get" | "list" = "get", holder = new PassThrough()) =>
    requests.admit({ caller: { name, role: "operator" }, route: tenantRoutes.routes[route] }, holder);
  const countAdmitted = (name: string, count: number, route?: "list"): number =>
    Array.from({ length: count }, () => ask(name, route)).filter(
      (admission) => admission.kind === "admitted" && admission.delayMs === 0,
    ).length;
  return { clock, ask, countAdmitted };
}

it("a tenant's people share a burst of ten seconds, and then get their rate", () => {
  const { clock, ask, countAdmitted } = makeMember(5);
  expect([countAdmitted("deploy@shop", 30), countAdmitted("auditor@shop", 30)]).toEqual([30, 20]);
  expect(ask("deploy@shop", "list")).toMatchObject({ rejection: { reason: "too_many" }, retryAfterSeconds: 4 });
  clock.now += 4_000;
  expect(countAdmitted("deploy@shop", 30)).toBe(10);
  clock.now += 3_600_000;
  expect(countAdmitted("deploy@shop", 30, "list")).toBe(5);
});

it("a tenant at its limit holds up neither another tenant nor the cluster's operators", () => {
  const { countAdmitted } = makeMember(5);
  expect([countAdmitted("deploy@shop", 100), countAdmitted("deploy@bank", 100), countAdmitted("admin", 5_000)]).toEqual([
    50, 50, 5_000,
  ]);
});

it("streams count while they are open", async () => {
  const { ask, countAdmitted } = makeMember(1_000);
  const stream = new PassThrough();
  ask("deploy@shop", "get", stream);
  expect(countAdmitted("deploy@shop", 300)).toBe(255);
  await once(stream.destroy(), "close");
  expect(countAdmitted("deploy@shop", 300)).toBe(1);
});

it("a client that waits for each answer is slowed down to the rate, and never refused", async () => {
  const { clock, ask } = makeMember(200);
  for (let n = 0; n < 1_000; n++) {
    const answer = new PassThrough();
    const admission = ask("deploy@shop", "list", answer);
    assert(admission.kind === "admitted");
    clock.now += admission.delayMs;
    await once(answer.destroy(), "close");
  }
  expect(clock.now).toBeCloseTo(40_000);
});

it("all who have one scope share the default rate, and hold up no other scope", () => {
  const { ask, countAdmitted } = makeMember(5);
  expect(["shop.run-1", "shop.run-2", "bank.run-1"].map((name) => countAdmitted(name, 150, "list"))).toEqual([150, 50, 150]);
  expect(ask("shop.run-3")).toMatchObject({ rejection: { message: "your access allows 200 requests a second" } });
});
