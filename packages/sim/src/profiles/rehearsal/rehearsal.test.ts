import { expect, it } from "vitest";
import { simulate } from "../../simulation.ts";
import { unmetSituations } from "../../testing/situations.ts";

it("no rehearsal promises more than the loss then leaves", { timeout: 600_000 }, async () => {
  const wanted = ["serves.up", "returns.up", "waits.down", "lostVolumes", "lostQuorums"].map(
    (name) => `workloads.rehearsed.${name}`,
  );
  expect(await unmetSituations({ rehearsals: true }, 25, wanted)).toEqual([]);
});

it.each([
  ["a fence ends before the pool's guard holds it", 240],
  ["only a third order of auctions leaves an instance without room", 286],
])("nor does one where %s", { timeout: 120_000 }, async (_situation, seed) => {
  expect((await simulate({ seed, rehearsals: true })).violation).toBeNull();
});
