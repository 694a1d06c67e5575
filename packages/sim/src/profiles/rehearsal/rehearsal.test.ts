import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

it("no rehearsal promises more than the loss then leaves", { timeout: 600_000 }, async () => {
  const wanted = ["serves.up", "returns.up", "waits.down", "lostVolumes", "lostQuorums"].map(
    (name) => `workloads.rehearsed.${name}`,
  );
  expect(await unmetSituations({ rehearsals: true }, 25, wanted)).toEqual([]);
});
