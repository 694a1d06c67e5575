/** A job that runs once for each due time, when its node is cut off or drained. */
import { agentController } from "@aether/core/internal/cluster/agent/controller";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { agentView } from "@aether/core/internal/cluster/agent/view";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { beforeEach, describe, expect, it } from "vitest";
import { Rack } from "./testing/rack.ts";

const hourly = { type: "job", schedule: { cron: "0 * * * *", timeZone: "UTC" } } as const;
const never = { restart: { when: "never", attempts: 3, delayMs: 1_000, delayMaxMs: 1_000 } } as const;
let r: Rack;

const runs = () => r.world.by(placements, "workload", "night").toSorted((a, b) => a.row.serial - b.row.serial);

beforeEach(async () => {
  r = new Rack("a1");
  await r.run("night", hourly, never);
  await r.run("web");
  await r.order("RestartWorkload", "night");
  r.join("a2");
});

describe("a scheduled run on a node that is cut off", () => {
  it("needs its node's lease, and holds back the next runs without a proof", async () => {
    expect(placementView.render(runs()[0]!.row, 3, r.world)).toMatchObject({ template: { singleton: true } });
    await r.contact("a1", "lost");
    await r.pass(3_700_000);
    expect([r.where("night"), r.show("night").overdueSince]).toEqual([["a1 unknown"], 3_600_000]);
  });

  it("has failed with the proof, which says nothing of an instance without a lease", async () => {
    r.must("SetFenceLevels", "a1", { levels: [{ type: "lease", by: "epochs" }] });
    await r.contact("a1", "lost");
    await r.pass(60_000);
    expect(r.show("night")).toMatchObject({ state: "scheduled", outcome: "failed", instances: [{ state: "fenced" }] });
    expect(r.show("web").earlier).toMatchObject([{ node: "a1", state: "abandoned" }]);
    await r.pass(3_600_000);
    expect(runs().map(({ row }) => [row.node, row.dueAt])).toEqual([
      ["a1", 2_000],
      ["a2", 3_600_000],
    ]);
  });
});

describe("a drain's deadline", () => {
  /** As a leader that knows only the rows. */
  function carriesWork(): unknown {
    const now = r.clock.now();
    const wakeup = { changed: new Set<string>(), sweep: true };
    for (const command of agentController.reconcile(r.world, { ...wakeup, due: r.world.due(now) }, now))
      r.try(command, memberOf("n1"));
    return (agentView.render(r.world.get(agents, "a1")!.row, 6, r.world) as { carries: boolean }).carries;
  }

  it("can be given to a drain under way, and fails the run that it ends", async () => {
    await r.order("DrainAgent", "a1");
    await r.order("DrainWithin", "a1", { deadlineMs: 60_000 });
    await r.pass(58_000);
    expect([carriesWork(), r.where("night"), r.where("web")]).toEqual([true, ["a1 running"], ["a2 running"]]);
    await r.pass();
    expect(carriesWork()).toBe(false);
    r.box("a1").reports = { phase: "stopped", exit: { code: null, signal: "SIGTERM", oom: false } };
    await r.pass();
    expect([r.show("night").outcome, runs().length]).toEqual(["failed", 1]);
  });

  it("ends with its drain", async () => {
    await r.order("DrainWithin", "a1", { deadlineMs: 5_000 });
    await r.order("UndrainAgent", "a1");
    await r.order("DrainAgent", "a1");
    await r.pass(60_000);
    expect(carriesWork()).toBe(true);
  });
});
