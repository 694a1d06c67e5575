import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { expect, it } from "vitest";
import { publishedPortLines } from "./published-ports.ts";

it("a deployment names where ready instances have their published ports, and no private port", () => {
  const ports = [{ name: "sql", host: 5432 }, { name: "admin" }];
  const instances = [1, 2, 3, 4, 5].map((node) => ({ ready: node > 1, addresses: { sql: `h${node}:5432`, admin: "h:1" } }));
  const workload = { spec: { template: { ports } }, instances } as unknown as WorkloadShown;
  expect(publishedPortLines(workload)).toEqual(["port sql is published at h2:5432, h3:5432, h4:5432 and 1 more"]);
});
