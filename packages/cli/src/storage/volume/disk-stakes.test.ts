import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { confirmDiskLoss } from "./disk-stakes.ts";
import type { Shell } from "../../base/terminal/shell.ts";

it.each([
  ["lost", 1, "aether node recover n1"],
  ["lost", null, "bring the host of n1 back"],
  ["reachable", 1, "aether volume migrate db.0.data"],
])("before the flag that gives a volume of a %s node up, the hint says how to keep it", async (contact, lastBackupAt, step) => {
  const stake = {
    volume: "db.0.data",
    effect: "deleted",
    needsConsent: true,
    node: "n1",
    sizeBytes: 1,
    usedBytes: null,
    lastBackupAt,
  };
  const api = { call: async () => ({ volumes: [stake], serving: [], agent: { contact } }) } as unknown as Api;
  const script = { err: () => undefined, inIsTerminal: false } as unknown as Shell;
  await expect(confirmDiskLoss(api, script, "n1", [])).rejects.toMatchObject({
    hint: expect.stringContaining(`${step}; only to give the data up, add --confirm-volume db.0.data`),
  });
});
