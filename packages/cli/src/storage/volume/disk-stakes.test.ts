import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { formatStakes } from "@aether/core/internal/storage/consent/text";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { confirmDiskLoss, readDiskStakes } from "./disk-stakes.ts";
import type { Shell } from "../../base/terminal/shell.ts";

it("with a member of 0.6.0, the lists of volumes and backups tell what a disk has", async () => {
  const volume = (id: string, node: string, driver = "folder") => ({ id, node, driver, sizeBytes: 2 ** 30, deleting: false });
  const volumes = [volume("db.0.data", "n1"), volume("db.1.data", "n2"), volume("files.0.data", "n1", "nfs")];
  const catalogs = [{ volume: "db.0.data", backups: [{ at: Date.UTC(2027, 0, 12, 3) }] }];
  const api = {
    call: () => Promise.reject(new Failure(exit.notFound, "there is no such route", "")),
    bytes: (path: string) => {
      const answer = { index: 1, volumes: path.includes("backup") ? catalogs : volumes };
      return Promise.resolve(Readable.from([Buffer.from(JSON.stringify(answer))]));
    },
  } as unknown as Api;
  expect(formatStakes(await readDiskStakes(api, "n1"))).toEqual([
    "volume db.0.data is deleted (1 GiB on n1, last backup 2027-01-12 03:00 UTC)",
  ]);
});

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
