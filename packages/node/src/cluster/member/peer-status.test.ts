import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { PeerHttp } from "./peer-http.ts";
import { gatherStatuses, type HeardStatus } from "./peer-status.ts";

const hour = 3_600_000;
const status = {
  clusterId: "c",
  node: "n2",
  build: "1",
  member: 2,
  initialised: true,
  term: 1,
  applied: 1,
  last: 1,
  leader: null,
};
const lists = { voters: [], learners: [], floors: {}, checkpoints: [], nodes: [] };

/** Asks a member whose clock agrees with ours. `answer` is what happens until its answer is here, and gives the time that it tells. */
async function hear(answer: () => number): Promise<HeardStatus | undefined> {
  const http: PeerHttp = {
    ask: () => Promise.resolve({ ok: true, status: 200, body: { ...status, ...lists, clock: answer() } }),
    close: () => undefined,
  };
  return (await gatherStatuses(http, "c", ["n2:7100"], 900))[0];
}

describe("another member's clock", () => {
  beforeEach(() => void vi.useFakeTimers({ now: 1_000_000, toFake: ["Date", "performance"] }));
  afterEach(() => void vi.useRealTimers());

  it("is compared with ours as it was before the question, though ours is set meanwhile", async () => {
    const heard = await hear(() => {
      vi.advanceTimersByTime(400);
      vi.setSystemTime(Date.now() + hour);
      return 1_000_200;
    });
    expect(heard).toMatchObject({ clockAheadMs: 0, compared: { wall: 1_000_000 } });
  });

  it("is not compared when this process stood still between question and answer", async () => {
    const heard = await hear(() => {
      vi.advanceTimersByTime(hour);
      return Date.now();
    });
    expect([heard?.member, heard?.clockAheadMs]).toEqual([2, undefined]);
  });
});
