/** Who may forward a connection to which port. */
import { forwardRefusal } from "@aether/core/internal/workloads/exec/forward";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { beforeAll, expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const market = new Market("a1");
const rowOf = (workload: string) => market.world.by(placements, "workload", workload)[0]!.row;

beforeAll(async () => {
  market.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
  const image = { reference: `example.org/db@sha256:${"0".repeat(64)}` };
  const sql = { name: "sql", protocol: "tcp" } as const;
  const ports = [
    { ...sql, to: 5_432 },
    { name: "stats", protocol: "udp", to: 8_125 },
  ] as const;
  await market.run("db", { tenant: "shop" }, { kind: "container", image, ports });
  await market.run("process", { tenant: "shop" }, { ports: [sql] });
});

it.each([
  ["ann@shop", "db", "sql", undefined],
  ["ann@shop", "db", "ssh", "not_found"],
  ["admin", "db", "stats", "not_found"],
  ["ann@shop", "process", "sql", "forbidden"],
  ["admin", "process", "sql", undefined],
])("%s, %s, %s: %s", (name, workload, port, reason) => {
  expect(forwardRefusal(market.world, { name }, rowOf(workload), port)?.reason).toBe(reason);
});

it("an instance that has just ended is a conflict, so that a tenant's command goes on to its successor", () => {
  const ended = { ...rowOf("db"), ended: "abandoned" } as const;
  expect(forwardRefusal(market.world, { name: "ann@shop" }, ended, "sql")?.reason).toBe("conflict");
});
