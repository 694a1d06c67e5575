import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { expect, it } from "vitest";
import { mayLoseCell, mayLoseFact } from "./may-lose.ts";

const backedUp = { backups: [{ id: "b359aec7", at: 1, bytes: 1, consistency: "hook" }] } as const;
const catalogs = [null, { backups: [] }, backedUp];
const volumeWith = (replication: object | null) => ({ driver: "folder", replication }) as VolumeShown;

it("a volume without a copy may lose all only if it has no backup", () => {
  for (const volume of [volumeWith(null), volumeWith({ lossMs: null })])
    expect(catalogs.map((catalog) => mayLoseCell(volume, catalog))).toEqual(["all", "all", "since backup"]);
  const facts = catalogs.map((catalog) => mayLoseFact(null, catalog));
  expect(facts).toEqual(["everything", "everything", "the writes since its last backup"]);
});

it("a replica's copy says what a failover loses, also beside a backup", () => {
  expect(mayLoseCell(volumeWith({ lossMs: 5_000 }), backedUp)).toBe("5s");
  expect(mayLoseFact(5_000, backedUp)).toBe("up to 5s of writes");
});

it("a database whose log is copied may lose a minute", () => {
  const catalog = { ...backedUp, hasCurrentLog: true } as const;
  expect([mayLoseCell(volumeWith(null), catalog), mayLoseFact(null, catalog)]).toEqual([
    "last minute",
    "the last minute of writes",
  ]);
});

it("a database whose log has fallen behind may lose what came after the copied log", () => {
  const recovery = { backup: "b359aec7", replay: { kind: "end" }, at: Date.UTC(2027, 0, 9, 19, 15, 28) } as const;
  const catalog = { ...backedUp, log: { window: [], recovery } };
  expect(mayLoseCell(volumeWith(null), catalog)).toBe("since 2027-01-09 19:15:28");
  expect(mayLoseFact(null, catalog)).toBe("the writes since 2027-01-09 19:15:28 UTC, where its copied log ends");
});
