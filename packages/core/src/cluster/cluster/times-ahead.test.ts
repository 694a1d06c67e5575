import { describe, expect, it } from "vitest";
import { isRejection } from "../../kernel/command.ts";
import { memberOf, readyCluster } from "../../testing/rules-bench.ts";
import { aheadMax, clusters } from "./state.ts";
import { decideTimesAhead } from "./times-ahead.ts";

describe("times in the log that are ahead of the clock", () => {
  it("are recorded once for each time at which they stand still, and the newest are kept", () => {
    const { world } = readyCluster(1);
    const say = (at: number, clock: number): readonly string[] => {
      const actor = memberOf("n1");
      const decided = decideTimesAhead(world, { type: "RecordLogTimeAhead", id: "home", clock }, { actor, at, bits: "" });
      if (isRejection(decided)) throw new Error(decided.message);
      world.apply(decided.events, { at, actor });
      return decided.events.map(({ type }) => type);
    };
    const row = () => world.get(clusters, "home")?.row;
    expect(say(5_000, 4_500)).toEqual([]);
    expect(row()).not.toHaveProperty("timesAhead");
    expect(say(3_600_000, 1_000)).toEqual(["LogTimeAhead"]);
    expect(say(3_600_000, 2_000)).toEqual([]);
    expect(row()?.timesAhead).toEqual([{ clock: 1_000, log: 3_600_000 }]);
    for (let hour = 2; hour <= aheadMax + 1; hour++) expect(say(hour * 3_600_000, 1_000)).toEqual(["LogTimeAhead"]);
    expect(row()?.timesAhead).toHaveLength(aheadMax);
    expect(row()?.timesAhead?.[0]?.log).toBe(2 * 3_600_000);
  });
});
