import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";
import { flaws } from "./link.ts";

const situations = [
  ...["completed", "rolled-back", "cancelled", "failed"].map((as) => `OperationEnded.${as}`),
  ...["staged", "armed", "trial", "switch", "verified", "file", "flipped"].map((phase) => `struck.${phase}`),
  ...flaws,
  "killedAgent",
  "killedTrial",
  "killedParticipant",
  "powerCut",
  "bothCables",
  "leaders.killed",
];

it("runs with flips break no rule, and meet the situations that the rules are about", { timeout: 600_000 }, async () => {
  const wanted = situations.map((name) => `flips.${name}`);
  expect(await unmetSituations({ flips: true }, 8, wanted)).toEqual([]);
});
