import { describe, expect, it } from "vitest";
import { stepsTo } from "./steps.ts";

const of = (tick: number, election = 20) => ({
  cluster: { name: "a", size: 3 },
  raft: { tick_ms: tick, election_ticks: election, heartbeat_ticks: 2 },
  history: { keep: 500 },
  backup: { enabled: true },
});

describe("the configurations that are sent", () => {
  it("are one, where members with the old and the new timing keep their leader", () => {
    expect(stepsTo(of(50), of(60))).toEqual([of(60)]);
    expect(stepsTo(of(50), { ...of(50), history: { keep: 900 } })).toEqual([{ ...of(50), history: { keep: 900 } }]);
  });

  it("go by a timing between, with all else as it is wanted from the first on", () => {
    expect(stepsTo({ ...of(50), history: { keep: 100 } }, of(150))).toEqual([of(50, 30), of(150)]);
  });

  it("are one, where the row does not tell what members run with", () => {
    expect(stepsTo({ raft: "by hand" }, of(150))).toEqual([of(150)]);
  });
});
