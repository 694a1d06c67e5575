import { describe, expect, it } from "vitest";
import { simulate } from "../../simulation.ts";
import { unmetSituations } from "../../testing/situations.ts";
import { falseFencesOf, jitterPlan } from "./jitter-run.ts";

const ofFences = [
  ["hungAgent", "deadAgent", "pausedMachine", "stuckDeadman", "massSilences", "memberPowerOffs"],
  ["switch.unreachable", "switch.lagging", "switch.ignored", "switch.late", "switch.falseOff"],
  ["leaders.atFenceRequested", "leaders.atFenceLevelStarted", "leaders.atFencePowerOffOrdered"],
  ["FenceProven.redfish", "FenceProven.lease", "FenceProven.operator", "FenceUnproven", "FenceCancelled"],
  ["FenceHeld.lock", "FenceHeld.pool", "FenceClosed.returned", "outlastedProofs"],
].flat();
const ofWorkloads = ["deadmanKills", "runsOn", "PlacementFenced", "movedSingletons"];

describe("runs with fences", { timeout: 600_000 }, () => {
  it("break no rule, and meet the situations that the rules are about", async () => {
    const wanted = [...ofFences.map((name) => `fences.${name}`), ...ofWorkloads.map((name) => `workloads.${name}`)];
    expect(await unmetSituations({ fences: true }, 10, wanted)).toEqual([]);
  });

  it("repeat bit for bit", async () => {
    const options = { seed: 1, fences: true };
    expect(await simulate(options)).toEqual(await simulate(options));
  });
});

describe("under jitter", { timeout: 600_000 }, () => {
  async function run(stallMs?: number) {
    const { violation, counts } = await simulate({ seed: 1, plan: jitterPlan(1, 120_000, stallMs) });
    expect(violation).toBeNull();
    return falseFencesOf(counts);
  }

  it("short stalls switch no box off", async () => {
    const counts = await run();
    expect(counts.stalls).toBeGreaterThan(0);
    expect(counts["switched off"]).toBe(0);
  });

  it("stalls of 20 s are taken for deaths", async () => {
    expect((await run(20_000)).requested).toBeGreaterThan(0);
  });
});
