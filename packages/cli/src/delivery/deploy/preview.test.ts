import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { expect, it } from "vitest";
import { omitUnchanged, type Previewed } from "./preview.ts";
import { planLines } from "./text.ts";

const service = (name: string, action: string, changes: readonly string[] = []) => ({
  name: `${name}-2`,
  fullName: `notes/${name}`,
  action,
  changes,
  deployment: null,
  total: 1,
  totalBefore: 1,
});

it("a dry run shows in full only what changes, and the rest in one line", () => {
  const plan = {
    services: [service("web", "amend", ["routes"]), service("db", "none"), service("cache", "none")],
    jobs: [{ name: "migrate", action: "none" }],
    replaced: [],
  } as unknown as DeployPlan;
  const preview = ["web", "db", "cache", "migrate"].map((name) => ({ name }) as Previewed);

  expect(omitUnchanged(preview, plan)).toEqual([{ name: "web" }]);
  expect(planLines(plan, true)).toEqual([expect.stringMatching(/^web would be updated/), "unchanged: db, cache, migrate"]);
});
