import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Destruction, DoomedCluster } from "../provision/destruction.ts";
import { confirmDestruction, findDoomedVolumes, mayHoldData, toStake } from "./doomed-volumes.ts";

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

it("an empty volume of an image is at stake only if a node may have data of it", () => {
  const empty = { ...volume, isEmpty: true } as const;
  const leftovers = [{ node: "a2", folders: null }];
  expect([empty, { ...empty, isUnreported: true } as const, { ...empty, leftovers }].map(mayHoldData)).toEqual([
    false,
    true,
    true,
  ]);
});

const shell = { home: "/nonexistent", inIsTerminal: false, err: () => undefined } as unknown as Shell;
const findWith = (journal: object) =>
  findDoomedVolumes({ shell, name: "prod", journal } as DoomedCluster, { nodes: ["prod-n1"] } as unknown as Destruction);

it("the journal of a refused bootstrap does not vouch for the machines of an older cluster of its name", async () => {
  expect((await findWith({ formed: false, identity: { clusterId: "new" } })).isComplete).toBe(true);
  expect((await findWith({ formed: false, identity: null })).isComplete).toBe(false);
});

it("the advice to add --volumes says that cloud disks, which were just listed as staying, would go too", async () => {
  const call = { switched: () => false, texts: () => [] } as unknown as Invocation;
  const asking = confirmDestruction(call, shell, "prod", { question: "", sparesDisks: true }, await findWith({ formed: true }));
  await expect(asking).rejects.toMatchObject({ hint: expect.stringContaining("deletes the cloud disks too") });
});
