import { expect, it } from "vitest";
import { agents } from "../../cluster/agent/state.ts";
import { settings } from "../../cluster/setting/state.ts";
import type { World } from "../../kernel/world.ts";
import type { VolumeJobRow } from "../job/state.ts";
import { replacedClusterTerms } from "./owner.ts";

const deleted = { names: ["home-n1"], offAt: 1_000 };

it.for([
  { when: "soon after the rebuild", minutes: 5, level: 9, deleted, isTold: true },
  { when: "after restic's own wait", minutes: 31, level: 9, deleted, isTold: false },
  { when: "on an older agent", minutes: 5, level: 8, deleted, isTold: false },
  { when: "whose setting was edited", minutes: 5, level: 9, deleted: { names: "all" }, isTold: false },
])("a job $when is told of the old cluster's deleted machines: $isTold", ({ minutes, level, deleted: recorded, isTold }) => {
  const rows = new Map<unknown, object>([
    [settings, { value: [{ id: "lost", at: 2_000, deleted: recorded }] }],
    [agents, { report: { state: { level } } }],
  ]);
  const world = { get: (table: unknown) => ({ row: rows.get(table) }) } as unknown as World;
  const job = { requested: { at: minutes * 60_000 } } as VolumeJobRow;
  expect(replacedClusterTerms(world, job, "n1").replacedClusters).toEqual([
    { id: "lost", at: 2_000, ...(isTold && { deleted }) },
  ]);
});
