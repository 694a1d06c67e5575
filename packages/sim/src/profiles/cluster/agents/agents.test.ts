import { describe, expect, it } from "vitest";
import { drawPlan } from "../../../plan/plan.ts";
import { simulate } from "../../../simulation.ts";
import { unmetSituations } from "../../../testing/situations.ts";

const situations = [
  ["kills", "reboots", "deaths", "suspends", "cuts", "cutsIn", "cutsOut", "slowWrites", "fullWrites", "copies", "timeSteps"],
  ["lost.joined", "usedTokens", "lost.receipts", "lost.recorded", "oldEpochs", "snapshotsInSession", "spared"],
  ["AgentLost", "AgentReturned", "withheldLeases", "movedSingletons", "AgentDrained", "AgentLeft", "JobReported"],
  ["refused.revoked", "refused.renewed", "hangingDisks"],
].flat();

describe("runs with agents", { timeout: 600_000 }, () => {
  it("break no rule, and meet every situation that the rules are about", async () => {
    const wanted = [...situations.map((name) => `agents.${name}`), "faults.crashes", "faults.pauses", "faults.partitions"];
    expect(await unmetSituations({ agents: true }, 14, wanted)).toEqual([]);
  });

  it("repeat bit for bit", async () => {
    const options = { seed: 5, agents: true, forMs: 30_000 };
    expect(await simulate(options)).toEqual(await simulate(options));
  });

  it("have a share of the high seeds, but no pinned plan and no run with mixed versions", () => {
    const seed = 100_010;
    const runs = [{ seed }, { seed: seed + 1 }, { seed: 20_010 }, { seed, mixed: true }, { seed, plan: { seed } }];
    expect(runs.filter((options) => drawPlan(options).agents !== undefined)).toEqual([{ seed }]);
  });
});
