/** The rule of core/config/raft-timing.ts, on real consensus: timings that fit may meet in one cluster, others may not. */
import { raftDefaults, timingsFit, timingSteps, type RaftTiming } from "@aether/core/internal/config/raft-timing";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { Cluster } from "@aether/raft/internal/driver/testing/cluster";
import { describe, expect, it } from "vitest";

const far: RaftTiming = { tickMs: 500, electionTicks: 20, heartbeatTicks: 2 };
const quick: RaftTiming = { tickMs: 10, electionTicks: 10, heartbeatTicks: 1 };

/** Whether a leader of one timing goes on leading while all others are restarted with another one, and long after. */
async function keepsLeader(leading: RaftTiming, others: RaftTiming): Promise<boolean> {
  const clock = makeManualClock();
  const cluster = new Cluster([1, 2, 3], { clock, driver: leading });
  const { id: leader, machine } = await cluster.elected();
  await cluster.agreed();
  const { role } = machine;
  for (const id of [1, 2, 3].filter((one) => one !== leader)) {
    await cluster.kill(id);
    cluster.start(id, others);
    await cluster.until("it is back", () => cluster.member(id).machine.role.leader !== 0, 60_000);
  }
  await clock.advance(leading.tickMs * leading.electionTicks * 30);
  const kept = JSON.stringify(machine.role) === JSON.stringify(role);
  await cluster.stop();
  return kept;
}

describe("members with two raft timings in one cluster", () => {
  it.each([
    [raftDefaults, far],
    [far, raftDefaults],
    [raftDefaults, quick],
  ])("keep their leader at every step from %o to %o", async (from, to) => {
    for (const [at, step] of timingSteps(from, to).entries()) {
      const before = [from, ...timingSteps(from, to)][at] ?? from;
      expect(await keepsLeader(before, step)).toBe(true);
      expect(await keepsLeader(step, before)).toBe(true);
    }
  });

  it("lose it where the timings do not fit, which is why there are steps", async () => {
    expect(timingsFit(far, quick)).toBe(false);
    expect(await keepsLeader(far, quick)).toBe(false);
  });
});
