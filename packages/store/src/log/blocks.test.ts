import { expect, it } from "vitest";
import { heldBlocksMax } from "./blocks.ts";
import { batchOf, entriesAfter, hardState } from "./testing/batches.ts";
import { freshDisk, open } from "./testing/started.ts";

it("the log holds only the last few of a lone writer's small blocks", async () => {
  const disk = await freshDisk();
  const log = await open(disk);
  for (let count = 0; count <= heldBlocksMax; count++) {
    const prev = log.view.last();
    await log.append([batchOf({ prev, entries: entriesAfter(prev, [1]), hard: hardState(1) })]);
  }
  disk.values.clear();
  expect(log.view.read(2, heldBlocksMax + 2, 10_000)).toHaveLength(heldBlocksMax);
  expect(() => log.view.read(1, 2, 10_000)).toThrow(/it is gone/);
});
