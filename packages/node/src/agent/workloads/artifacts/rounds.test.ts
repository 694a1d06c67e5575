import { expect, it } from "vitest";
import { MemberBusy } from "./request.ts";
import { Rounds } from "./rounds.ts";

it("agents that find all members busy ask ever less often, never give up, and start again after progress", () => {
  const fleet = Array.from({ length: 2_000 }, () => new Rounds(false));
  const longestSeconds = (hasProgressed: boolean): number =>
    Math.ceil(Math.max(...fleet.map((rounds) => rounds.pauseMs([new MemberBusy()], hasProgressed) ?? NaN)) / 1_000);
  expect(Array.from({ length: 7 }, () => longestSeconds(false))).toEqual([5, 10, 20, 30, 30, 30, 30]);
  expect(longestSeconds(true)).toBe(5);
});
