import { beforeEach, describe, expect, it } from "vitest";
import { dashboardPortOf } from "../../identity/dashboard-login/protocol.ts";
import { parseAddress } from "../../kernel/address.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import { readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { SetRouting } from "./commands.ts";
import { defaultDrain } from "./plan.ts";
import type { Route } from "./spec.ts";

let bench: RulesBench;
const routed = (id: string, tenant: string | null, ...routes: Route[]) =>
  bench.outcome(
    SetRouting.of(id, { routing: { tenant, routes, sides: [], rules: [], sticky: null, drain: defaultDrain, concurrency: 0 } }),
  );

beforeEach(() => {
  bench = readyCluster(1);
});

describe("a tenant", () => {
  it("gets no host that is the entrances' own address, where the cluster's routes without a host are reached", () => {
    for (const host of ["192.0.2.10", "localhost"]) expect(routed("a", "shop", { host, path: "/" }), host).toBe("forbidden");
    expect(routed("a", "shop", { host: "1.shop.localhost", path: "/" })).toEqual(
      routed("b", null, { host: "localhost", path: "/" }),
    );
  });

  it("gets no port that a member or an instance would miss after a restart", () => {
    const member = parseAddress(joinedMembers(bench.world)[0]?.address ?? "")?.port ?? 0;
    expect(member).toBeGreaterThan(1_024);
    expect([member, 20_000, 32_000].map((port) => routed("a", "shop", { port }))).toEqual(["conflict", "forbidden", "forbidden"]);
    expect(routed("a", "shop", { port: dashboardPortOf(member) })).toBe("conflict");
    expect(routed("a", "shop", { port: 5_432 })).toEqual(routed("b", null, { port: 20_000 }));
  });

  it("cannot use up the cluster's ports, certificates and secrets", () => {
    const ports = (at: number) => Array.from({ length: 32 }, (_, n) => ({ port: 11_000 + 32 * at + n }));
    const answers = Array.from({ length: 9 }, (_, at) => routed(`s${at}`, "shop", ...ports(at)));
    expect(answers.indexOf("too_many")).toBe(8);
    expect([routed("s0", "shop", ...ports(20)), routed("other", "bank", ...ports(8))]).toEqual([answers[0], answers[0]]);
  });
});
