/** Real agents on machines that are made of nothing but their user data. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CloudStage } from "../testing/cloud-stage.ts";
import { hetzner } from "../testing/cloud-vendors.ts";

it("a cluster in a cloud gets agents, gives one back, and leaves no machine behind", { timeout: 240_000 }, async () => {
  const there = await CloudStage.open("prod", 1, hetzner);
  onTestFinished(() => there.dispose());
  const { vendor, room } = there;
  expect(await there.bootstrap()).toMatchObject({ code: 0 });
  const grown = await there.run("cluster", "scale", "--agents", "4", "--timeout", "90s");
  expect(grown.stdout, grown.stderr).toBe("prod has 4 agents: added a1, a2, a3, a4\n");
  expect(grown.stderr).toMatch(/cost of 4 agents on cx23: some [\d.]+ EUR/);
  expect([vendor.living().length, vendor.targets?.()]).toEqual([5, 1]);

  const root = [...room.machines.values()].find(({ name }) => name.endsWith("a1"))?.root ?? "";
  const secret = readFileSync(join(root, "etc/aether/agent.env"), "utf8").trim().slice(-32);
  const { stdout: log } = await there.run("events", "-o", "json");
  expect([log.includes("AgentTokenCreated"), log.includes(secret)]).toEqual([true, false]);
  expect(await there.run("node", "revoke", "a1")).toMatchObject({
    code: 4,
    stderr: expect.stringContaining("deletes its cloud machine"),
  });
  expect(await there.json("cloud", "orphans")).toEqual({ orphans: [] });

  expect(await there.json("cluster", "scale", "--agents", "3")).toMatchObject({ agents: { count: 3, removed: ["a4"] } });
  expect(vendor.living()).toHaveLength(4);
  expect((await there.run("cluster", "status")).stdout).toContain("machines of agents: 3 enrolled");

  // With no member to ask, three machines more than members are over the ceiling unless the journal counts them.
  expect(await there.run("cluster", "stop")).toMatchObject({ code: 0 });
  expect(await there.run("cluster", "destroy", "--yes")).toMatchObject({ code: 0 });
  expect([vendor.living(), vendor.violations()]).toEqual([[], []]);
});
