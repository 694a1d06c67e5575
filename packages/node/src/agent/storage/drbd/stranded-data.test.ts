import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { expect, it } from "vitest";
import { StrandedData } from "./stranded-data.ts";

const dayMs = 86_400_000;
const kept = "before-restore-0000000a";
const primaryOn = (primary: string) => ({ drbd: {}, holders: { primary } }) as VolumeOrder;

it("a former primary deletes what a restore has kept when its day is over, also if it is the primary again by then", async () => {
  const deleted: string[] = [];
  const stranded = new StrandedData("a1", {
    listSnapshots: () => Promise.resolve([kept, "mine"].map((name) => ({ name, at: 0 }))),
    deleteSnapshot: async (id, name) => void deleted.push(`${id}@${name}`),
  });
  stranded.note("stayed", primaryOn("a1"));
  stranded.note("moved", primaryOn("a2"));
  await stranded.sweep(dayMs - 1, () => expect.unreachable());
  expect(deleted).toEqual([]);
  stranded.note("moved", primaryOn("a1"));
  await stranded.sweep(dayMs, () => expect.unreachable());
  expect(deleted).toEqual([`moved@${kept}`]);
});
