/** Lists, upkeeps and refused replays, by real jobs on a real repository. The base backups and pieces hold no database. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makePiece, type Link, type Piece } from "@aether/core/internal/storage/database/pieces";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy, type BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished } from "vitest";
import { databaseTags } from "../../backup/database-tags.ts";
import { openFiles } from "../../backup/repositories/files.ts";
import { timeText } from "../../backup/restic.ts";
import { startJob } from "../../backup/testing/backup-story.ts";
import { makeQuickRepository } from "../../backup/testing/quick-repository.ts";
import { folderDriver } from "../../drivers/folder.ts";
import { replayWaits } from "./replay-plan.ts";
import { logFolderOf, LogStore, type LogOwner } from "./store.ts";

const dayMs = 86_400_000;
const start = Date.UTC(2026, 0, 1);
const day = (count: number): number => start + count * dayMs;
const shop = { cluster: "c1", tenant: null, application: "shop", volume: "db.0.data" };
const ownerOf = (application: string, more = {}) => ({ application, formerNames: [], renamedVolumes: [], ...more });

class Repository {
  readonly folder = fs.mkdtempSync(join(tmpdir(), "aether-upkeep-"));
  readonly location = join(this.folder, "repository");
  readonly #heads = new Map<string, Piece>();

  constructor() {
    makeQuickRepository(this.location, "password");
    onTestFinished(() => fs.rmSync(this.folder, { recursive: true }));
  }

  /** One piece on each of these days. */
  async ship(days: readonly number[], owner: LogOwner = shop, link: Link = { kind: "continues" }): Promise<void> {
    const setting = { secret: () => Promise.resolve(""), runFolder: this.folder, signal: new AbortController().signal };
    const files = await openFiles({ ...setting, repository: { location: this.location } });
    const { encrypt } = JSON.parse(this.#restic("cat", "masterkey")) as { encrypt: string };
    const store = new LogStore(files, encrypt, owner, join(this.folder, "scratch"));
    for (const count of days) {
      const piece = makePiece(this.#heads.get(logFolderOf(owner)), { at: day(count), link }, "0123abcd");
      await store.put(piece, { cursor: "", ranges: [] });
      this.#heads.set(logFolderOf(owner), piece);
    }
  }

  backUp(count: number, owner: LogOwner = shop, ...more: readonly string[]): void {
    const logAfter = this.#heads.get(logFolderOf(owner))?.id ?? "";
    const tags = [
      ...databaseTags({ engine: "postgresql", version: "15", path: "a,b=c", logAfter, endedAt: day(count) }),
      `cluster=${owner.cluster}`,
      `application=${owner.application}`,
      `volume-name=${owner.application}/db.0.data`,
      `job=job-${count}`,
      ...more,
    ];
    this.#restic("backup", "--host", owner.volume, "--time", timeText(day(count)), "--tag", tags.join(), "--stdin");
  }

  /** A base backup in the middle of each day, and a piece at its beginning. */
  async live(from: number, until: number, owner: LogOwner = shop): Promise<void> {
    for (let count = from; count < until; count++) {
      await this.ship([count], owner);
      this.backUp(count + 0.5, owner);
    }
    await this.ship([until], owner);
  }

  run(task: JobTask, changes: Partial<JobOrder> = {}): Promise<Outcome> {
    const setting = { folder: this.folder, driver: folderDriver(this.folder), instance: () => undefined };
    return startJob(setting, task, { volume: shop.volume, owner: ownerOf("shop"), ...changes }).outcome;
  }

  upkeep(count: number, policy: Partial<BackupPolicy>, changes: Partial<JobOrder> = {}): Promise<Outcome> {
    const merged = { ...defaultBackupPolicy, restoreWindowMs: 2 * dayMs, ...policy };
    return this.run({ kind: "verify", upkeep: true }, { at: day(count), policy: merged, ...changes });
  }

  listFiles(owner: LogOwner = shop): readonly string[] {
    const folder = join(this.location, logFolderOf(owner));
    return fs.readdirSync(folder).flatMap((name) => (name === "key.age" ? [] : join(folder, name)));
  }

  #restic(...words: readonly string[]): string {
    const env = { PATH: process.env["PATH"], TZ: "UTC", RESTIC_PASSWORD: "password" };
    return execFileSync("restic", ["--repo", this.location, "--no-cache", "--quiet", ...words], {
      env,
      input: "x",
      encoding: "utf8",
    });
  }
}

const list = { kind: "list", from: shop.volume } as const;
const inDays = ({ fault, backups = [], spans }: Outcome) => ({
  ...(fault !== undefined && { fault }),
  backups: backups.map(({ at }) => (at - start) / dayMs),
  spans: spans?.map(({ from, until }) => [(from - start) / dayMs, (until - start) / dayMs]),
});

describe("a list", () => {
  it("tells a rebuilt cluster the spans, also under another id, but none that the old cluster has added since", async () => {
    const repository = new Repository();
    await repository.live(0, 2);
    await repository.ship([3, 4]);
    const outcome = await repository.run(
      { kind: "list", from: "db-2.0.data" },
      { cluster: "c2", owner: ownerOf("shop", { fullName: "shop/db.0.data" }), replacedClusters: [{ id: "c1", at: day(3.5) }] },
    );
    expect(inDays(outcome)).toEqual({ backups: [0.5, 1.5], spans: [[0.5, 3]] });
    expect(outcome.backups?.[0]?.database).toMatchObject({ engine: "postgresql", path: "a,b=c", endedAt: day(0.5) });
  });

  it("has the log of the application's former name, and not that of another application with the same id", async () => {
    const repository = new Repository();
    await repository.live(0, 1, { ...shop, application: "blog" });
    await repository.live(2, 3, { ...shop, application: "store" });
    await repository.live(4, 5);
    const { spans } = inDays(await repository.run(list, { owner: ownerOf("shop", { formerNames: ["store"] }) }));
    expect(spans).toEqual([
      [2.5, 3],
      [4.5, 5],
    ]);
  });
});

describe("an upkeep", () => {
  it("keeps the window whole, whatever the rules say, and removes the rest", async () => {
    const repository = new Repository();
    await repository.live(0, 6);
    // The window begins at 3.25.
    const outcome = await repository.upkeep(6, { keep: { last: 1 }, restoreWindowMs: 2.75 * dayMs });
    expect(inDays(outcome)).toEqual({ backups: [2.5, 3.5, 5.5], spans: [[2.5, 6]] });
    expect(repository.listFiles()).toHaveLength(5);
  });

  it("keeps a backup that has ended a restore while the window needs it", async () => {
    const repository = new Repository();
    await repository.ship([0]);
    repository.backUp(0.5, shop, "after-restore=true");
    await repository.live(1, 2);
    expect(inDays(await repository.upkeep(2, { keep: { last: 1 } }))).toEqual({ backups: [0.5, 1.5], spans: [[0.5, 2]] });
  });

  it("shortens the log also if all backups are kept, and removes it if the window is off", async () => {
    const repository = new Repository();
    await repository.live(0, 4);
    expect(inDays(await repository.upkeep(4, { keep: {} }))).toEqual({ backups: [0.5, 1.5, 2.5, 3.5], spans: [[1.5, 4]] });
    expect(inDays(await repository.upkeep(4.1, { keep: { last: 1 }, restoreWindowMs: 0 }))).toEqual({
      backups: [3.5],
      spans: [],
    });
    expect(repository.listFiles()).toEqual([]);
  });

  it("removes the log of a former name when the window has passed it, and nothing of another cluster", async () => {
    const repository = new Repository();
    const former = { ...shop, application: "store" };
    const other = { ...shop, cluster: "c0" };
    await repository.live(0, 1, other);
    await repository.live(2, 3, former);
    await repository.live(4, 5);
    const upkeep = (count: number) =>
      repository.upkeep(count, { keep: { last: 1 } }, { owner: ownerOf("shop", { formerNames: ["store"] }) });
    expect(inDays(await upkeep(5)).backups).toEqual([0.5, 2.5, 4.5]);
    expect(inDays(await upkeep(20)).backups).toEqual([0.5, 4.5]);
    expect([other, former, shop].map((owner) => repository.listFiles(owner).length)).toEqual([2, 0, 2]);
  });

  it("fails at a damaged piece and removes nothing, and shows a gap once that file is deleted", async () => {
    const repository = new Repository();
    await repository.live(0, 4);
    const file = repository.listFiles()[3] ?? "";
    fs.truncateSync(file, 210);
    const policy = { keep: { last: 1 }, verifyPercent: 100 };
    expect((await repository.upkeep(4, policy)).fault).toMatch(/\.age in the repository is damaged: .* delete that file/);
    expect(repository.listFiles()).toHaveLength(5);
    fs.rmSync(file);
    expect(inDays(await repository.upkeep(4, policy))).toMatchObject({ spans: [[1.5, 2]] });
  });
});

describe("a replay is refused", () => {
  const restoreTo = (count: number): JobTask => ({
    kind: "restore",
    from: shop.volume,
    backup: "00000000",
    replay: { kind: "time", at: day(count) },
  });

  it("for a time in no span, with the nearest seconds", async () => {
    const repository = new Repository();
    const waits = { ...replayWaits };
    Object.assign(replayWaits, { pieceMs: 100, pollMs: 20 });
    onTestFinished(() => void Object.assign(replayWaits, waits));
    expect(await repository.run(restoreTo(1))).toMatchObject({ replayFault: "no_log" });
    await repository.live(0, 1);
    await repository.ship([2], shop, { kind: "begins" });
    await repository.live(3, 4);

    const outcomes = [
      await repository.run(restoreTo(0.25)),
      await repository.run(restoreTo(2)),
      await repository.run(restoreTo(5)),
    ];
    expect(outcomes.map(({ replayFault, fault }) => `${replayFault}: ${fault}`)).toEqual([
      "before_window: the database's log does not reach back to 2026-01-01 06:00:00 UTC; restore to 2026-01-01 12:00:00 UTC or later",
      "in_gap: the database's log has a gap at 2026-01-03 00:00:00 UTC; restore to 2026-01-02 00:00:00 UTC or to 2026-01-04 12:00:00 UTC",
      "after_log: the database's log ends before 2026-01-06 00:00:00 UTC; restore to 2026-01-05 00:00:00 UTC or earlier",
    ]);
  });
});
