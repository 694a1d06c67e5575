import { expect, it } from "vitest";
import { toStake } from "./doomed-volumes.ts";

const volume = { id: "db.0.data", node: "a1", sizeBytes: 1 };
const backup = { id: "b359aec7", at: 5, bytes: 1, consistency: "frozen" } as const;

it("a volume with a backup is destroyed without consent", () => {
  expect(toStake(volume, { backups: [backup] })).toMatchObject({ needsConsent: false, lastBackupAt: 5 });
});

it.for([{ isIncomplete: true }, { isOfDeletedVolume: true }] as const)("a backup with %j does not stand for its data", (mark) => {
  expect(toStake(volume, { backups: [{ ...backup, ...mark }] })).toMatchObject({ needsConsent: true, lastBackupAt: null });
});
