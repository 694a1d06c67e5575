import { expect, it } from "vitest";
import { toStake } from "./doomed-volumes.ts";

const volume = { id: "db.0.data", node: "a1", sizeBytes: 1, leftovers: [] };
const backup = { id: "b359aec7", at: 5, bytes: 1, consistency: "frozen" } as const;

it("a volume with a backup is destroyed without consent", () => {
  expect(toStake(volume, { backups: [backup] })).toMatchObject({ needsConsent: false, lastBackupAt: 5 });
});

it.for([{ isIncomplete: true }, { isOfDeletedVolume: true }] as const)("a backup with %j does not stand for its data", (mark) => {
  expect(toStake(volume, { backups: [{ ...backup, ...mark }] })).toMatchObject({ needsConsent: true, lastBackupAt: null });
});

it("data that a node has set aside needs consent, whatever backups the volume has", () => {
  const leftovers = [{ node: "a2", folders: ["db.0.data@aside-1"] }];
  expect(toStake({ ...volume, leftovers }, { backups: [backup] })).toMatchObject({ needsConsent: true, lastBackupAt: 5 });
});
