import { expect, it } from "vitest";
import { MigrationBench } from "../../migration/vm/testing/migration-bench.ts";
import { specOf } from "../spec/testing/specs.ts";
import { needsIn } from "./needs.ts";

it("an agent that would not be sent a workload which scrapes metrics does not bid for it", () => {
  const { world } = new MigrationBench();
  expect(needsIn(world, specOf({}, { scrapesMetrics: true }))).toContain("level-7:metrics");
  expect(needsIn(world, specOf())).not.toContain("level-7:metrics");
});
