import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { expect, it } from "vitest";
import { estimateLoss } from "../../../page/text/volumes.ts";

const now = 1_800_000_000_000;
const minute = 60_000;
const replica = (lossMs: number | null, fault: string | null = null) => ({ replication: { node: "b", lossMs, fault } });
const copy = (state: string, onTrial = false) => ({
  copies: [
    { node: "a", state: "current" },
    { node: "b", state, onTrial },
  ],
});
const backups = (...ages: number[]) => ({ backups: ages.map((age) => ({ at: now - age * minute })) });

it.each([
  ["one disk", {}, {}, "warn everything"],
  ["only snapshots", {}, { snapshots: [{ at: now }] }, "warn everything"],
  ["a replica without a copy", replica(null), {}, "warn everything"],
  ["backups", {}, backups(90, 30), "good 30 min of writes"],
  ["backups that fail now", {}, { ...backups(30), problems: ["its last backup job failed"] }, "warn 30 min of writes"],
  ["a replica that is newer than the backup", replica(5 * minute), backups(30), "good 5 min of writes"],
  ["a replica that is older than the backup", replica(50 * minute, "no room"), backups(30), "good 30 min of writes"],
  ["a replica whose copies fail", replica(50 * minute, "no room"), {}, "warn 50 min of writes"],
  ["a synchronous copy", copy("current"), {}, "good nothing"],
  ["a synchronous copy that is behind", copy("outdated"), {}, "warn everything"],
  ["a synchronous copy that is not verified", copy("current", true), {}, "warn everything"],
  ["shared storage", { driver: "nfs" }, {}, "idle nothing"],
])("what a volume with %s could lose", (_case, volume, catalog, expected) => {
  const { tone, text } = estimateLoss(
    { driver: "folder", node: "a", replication: null, ...volume } as VolumeShown,
    { backups: [], problems: [], ...catalog } as unknown as CatalogShown,
    now,
  );
  expect(`${tone} ${text}`).toBe(expected);
});
