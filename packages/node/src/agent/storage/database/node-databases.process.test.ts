/** One node's databases with a real server and a real repository, under the views that the test gives. */
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { DatabaseReport, LogTerms } from "@aether/core/internal/storage/database/events";
import type { DatabaseOrder } from "@aether/core/internal/storage/database/view-key";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { runPath } from "../../workloads/runtime/launcher.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { explainSilentStore, JobFault } from "../backup/job-fault.ts";
import { makeQuickRepository } from "../backup/testing/quick-repository.ts";
import { pathOf } from "../backup/testing/servers.ts";
import type { LogMark, Server } from "./engine.ts";
import { LogStore } from "./log/store.ts";
import { logPlaceOf } from "./log-folders.ts";
import { mariadb } from "./mariadb/engine.ts";
import { hasMariadb, TestMariadb } from "./mariadb/testing/mariadb.ts";
import { NodeDatabases } from "./node-databases.ts";
import type { DatabasePorts } from "./ports.ts";
import { postgresql } from "./postgresql/engine.ts";
import { hasPostgres, TestPostgres } from "./postgresql/testing/postgres.ts";
import { slowCopy } from "./receipt.ts";
import { watchTimes } from "./watch.ts";

const volume = "db.0.data";
const never = new AbortController().signal;
const soon = { timeout: 30_000, interval: 50 };

class Node {
  readonly folder = fs.mkdtempSync(join(tmpdir(), "aether-databases-"));
  readonly repository = join(this.folder, "repository");
  readonly terms: LogTerms = {
    cluster: "c1",
    tenant: null,
    application: "",
    repository: { location: this.repository, password: "${secrets:restic}" },
    usesClusterSecrets: false,
    windowMs: 3_600_000,
  };
  postgres = new TestPostgres();
  /** It runs in place of `postgres`. */
  mariadb: TestMariadb | undefined;
  databases = this.#open();
  hasMembers = true;
  isTaskRunning = true;
  /** Ends each attempt to open the repository. */
  openingFault: Error | undefined;
  order: DatabaseOrder | undefined;
  #taskNumber = 0;
  #programs = 0;
  #isHeld = false;

  /** Its database has a row, and no base backup. */
  static async start(source?: TestMariadb): Promise<Node> {
    const node = new Node();
    node.mariadb = source;
    const beat = setInterval(() => void (node.#isHeld || node.databases.check()), 50);
    onTestFinished(async () => {
      clearInterval(beat);
      await node.databases.close();
      await node.postgres.close();
      for (const folder of [node.secretsFolder, node.folder]) fs.rmSync(folder, { recursive: true, force: true });
    });
    makeQuickRepository(node.repository, "password");
    await (source ?? node.postgres).start();
    node.obey(undefined);
    const { database } = node.#server;
    await expect.poll(() => node.databases.report.foundDatabases, soon).toMatchObject([{ volume, engine: database.engine }]);
    node.obey({
      database,
      terms: node.terms,
      bases: [],
      progress: { spans: [], needsBase: false },
    });
    await expect.poll(() => node.receipt, soon).toMatchObject({ log: { kind: "copying" }, needsBase: { cause: "new" } });
    return node;
  }

  get receipt(): DatabaseReport | undefined {
    return this.databases.states[`database/${volume}`] as DatabaseReport | undefined;
  }

  get pieces(): readonly string[] {
    const names = fs.readdirSync(this.repository, { recursive: true, encoding: "utf8" });
    return names.filter((name) => /\d-\w+\..*age$/.test(name));
  }

  get task(): Task {
    const { template } = specOf({}, { volumes: [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" }] });
    const volumes = { data: { type: "folder", path: (this.mariadb ?? this.postgres).folder } };
    return { id: `task-${this.#taskNumber}`, workload: "db", slot: "0", template, volumes, ports: {} } as unknown as Task;
  }

  get secretsFolder(): string {
    return runPath(logPlaceOf(this.folder, volume));
  }

  obey(order: DatabaseOrder | undefined): void {
    this.order = order;
    const things = order === undefined ? {} : { [`database/${volume}`]: order };
    const view = { epoch: { generation: 1, index: 1 }, things, refused: [], level: 9 };
    this.databases.obey({ view, carries: true, settled: true, leaseUntil: 0 });
  }

  /** What a backup's job and the leader do for the log. */
  async noteBaseBackup(): Promise<void> {
    const logAfter = (await this.databases.flush(volume, "base-backup", never))!;
    this.obey({ ...this.order!, bases: [...this.order!.bases, { logAfter, endedAt: Date.now() }] });
    await expect.poll(() => this.receipt, soon).toMatchObject({ needsBase: null, spans: [{}] });
  }

  async restartAgent(): Promise<void> {
    await this.databases.close();
    this.databases = this.#open();
    this.obey(this.order);
  }

  async beginEmpty(): Promise<void> {
    const next = await TestPostgres.start();
    await this.postgres.close();
    this.postgres = next;
    this.#taskNumber++;
  }

  async expectNewPiece(): Promise<void> {
    const before = this.pieces.length;
    await this.postgres.sql("create table if not exists rows (n int); insert into rows values (1)");
    await expect.poll(() => this.pieces.length, soon).toBeGreaterThan(before);
  }

  /** The flush waits for a round that is under way. */
  async whileNoRoundRuns(work: () => Promise<void>): Promise<void> {
    this.#isHeld = true;
    await this.databases.flush(volume, "restore", never);
    await work();
    this.#isHeld = false;
  }

  async isIdleFor(ms: number): Promise<boolean> {
    const before = this.pieces.length + this.#programs;
    await sleep(ms);
    return this.pieces.length + this.#programs === before;
  }

  get #server(): Server {
    return (this.mariadb ?? this.postgres).server;
  }

  #open(): NodeDatabases {
    return new NodeDatabases({
      node: "a1",
      folder: { path: this.folder } as DatabasePorts["folder"],
      key: "the agent's key",
      log: { info: () => undefined, warn: () => undefined },
      onChange: () => undefined,
      tasks: () => [this.task],
      launcher: { runs: () => this.isTaskRunning },
      exec: (_task, { command }) => {
        this.#programs++;
        return this.#server.exec(command);
      },
      openBeside: () => Promise.reject(new Error("this test has no release")),
      environmentOf: async () => ({}),
      fetchSecrets: async (references) => {
        if (this.openingFault !== undefined) throw this.openingFault;
        return references.map(() => (this.hasMembers ? { value: btoa("password") } : { fault: "no member", isOutage: true }));
      },
    });
  }
}

describe.skipIf(!hasPostgres() || pathOf("restic") === undefined)("the log of a database", { timeout: 120_000 }, () => {
  const times = { ...watchTimes };
  beforeEach(() => void Object.assign(watchTimes, times, { roundMs: 400 }));
  afterAll(() => void Object.assign(watchTimes, times));

  it("bounds a log that the server keeps by itself, also while the repository cannot be opened", async () => {
    const node = await Node.start();
    fs.rmSync(node.repository, { recursive: true });
    node.obey({ ...node.order!, bases: [{ logAfter: "gone", endedAt: 1 }] });
    await node.restartAgent();
    const bounds: number[] = [];
    Object.assign(postgresql, { boundLog: async (_server: unknown, bytes: number) => void bounds.push(bytes) });
    onTestFinished(() => void Object.assign(postgresql, { boundLog: undefined }));
    await expect(node.databases.flush(volume, "stop", never)).rejects.toThrow("is gone");
    expect(bounds[0]).toBeGreaterThan(0);
  });

  it("is marked each second between the rounds, if its engine needs that", async () => {
    const ends: string[] = [];
    async function markLog(folder: string): Promise<LogMark> {
      ends.push(`${ends.length} ${fs.existsSync(join(folder, "PG_VERSION"))}`);
      return { end: ends.at(-1)!, writtenAt: 1, seenAt: 2 };
    }
    Object.assign(postgresql, { markLog });
    onTestFinished(() => void Object.assign(postgresql, { markLog: undefined }));
    const put = vi.spyOn(LogStore.prototype, "put");
    onTestFinished(() => put.mockRestore());
    const node = await Node.start();
    await node.noteBaseBackup();
    await node.whileNoRoundRuns(async () => {
      const before = ends.length;
      await expect.poll(() => ends.length, soon).toBeGreaterThan(before + 1);
    });
    const taken = [...ends];
    await node.databases.flush(volume, "restore", never);
    const stored = put.mock.calls.flatMap(([, { marks = [] }]) => marks.map(({ end }) => end));
    expect(stored.slice(0, taken.length)).toEqual(taken.map((_end, count) => `${count} true`));
  });

  it("costs no piece and no program while nothing is written, and goes on without members after the agent's restart", async () => {
    const node = await Node.start();
    expect([await node.databases.flush(volume, "restore", never), node.pieces]).toEqual([null, []]);
    await node.noteBaseBackup();
    const receipt = node.receipt;
    await node.expectNewPiece();
    await expect.poll(() => node.isIdleFor(6 * watchTimes.roundMs), soon).toBe(true);
    await node.expectNewPiece();
    expect(node.receipt).toBe(receipt);

    node.hasMembers = false;
    await node.restartAgent();
    await node.expectNewPiece();
    await expect.poll(() => node.receipt, soon).toMatchObject({ needsBase: null, spans: [{ from: receipt?.spans[0]?.from }] });
    expect(fs.readFileSync(join(node.secretsFolder, "sealed"), "utf8")).not.toContain(btoa("password"));
  });

  it("says so if it is behind because its store is silent", async () => {
    const node = await Node.start();
    await node.databases.close();
    fs.rmSync(join(node.secretsFolder, "sealed"));
    node.openingFault = new JobFault(explainSilentStore(node.repository, "no answer"));
    watchTimes.lagMs = 500;
    await node.restartAgent();
    await expect.poll(() => node.receipt?.log, soon).toMatchObject({ kind: "behind", isStoreSilent: true });
  });

  it("is behind while the repository is away, and catches up without a gap", async () => {
    const node = await Node.start();
    await node.noteBaseBackup();
    fs.renameSync(node.repository, `${node.repository}.away`);
    watchTimes.lagMs = 2_000;
    await node.postgres.sql("create table rows as select generate_series(1, 50000) n");
    await expect.poll(() => node.receipt?.log, soon).toEqual({ kind: "behind", why: expect.stringContaining("mount") });
    await expect(node.databases.flush(volume, "restore", never)).rejects.toThrow("is gone");
    watchTimes.lagMs = times.lagMs;
    const backAt = Date.now();
    fs.renameSync(`${node.repository}.away`, node.repository);
    const headId = await node.databases.flush(volume, "restore", never);
    expect(node.receipt).toMatchObject({ log: { kind: "copying" }, needsBase: null, spans: [{}] });
    expect(Number.parseInt(headId ?? "")).toBeGreaterThan(backAt);
  });

  it("is behind while the store hangs, which holds up neither a stop nor the agent's end", async () => {
    const node = await Node.start();
    const silent = createServer((socket) => socket.on("error", () => undefined).resume()).listen(0, "127.0.0.1");
    onTestFinished(() => void silent.close());
    await once(silent, "listening");
    const location = `s3:http://127.0.0.1:${(silent.address() as AddressInfo).port}/bucket`;
    const keys = { accessKey: "${secrets:id}", secretKey: "${secrets:key}", region: "us-east-1" };
    watchTimes.lagMs = 2_000;
    node.obey({ ...node.order!, terms: { ...node.terms, repository: { ...node.terms.repository, location, ...keys } } });
    await expect.poll(() => node.receipt?.log, soon).toEqual({ kind: "behind", why: slowCopy });
    const beganAt = performance.now();
    await node.databases.flushBeforeStop(node.task);
    await node.databases.close();
    expect(performance.now() - beganAt).toBeLessThan(15_000);
  });

  it.for(["has ended", "still runs"])("is copied to its end after a crash, if the instance %s", async (fate) => {
    const node = await Node.start();
    await node.noteBaseBackup();
    let crashedAt = 0;
    await node.whileNoRoundRuns(async () => {
      await node.postgres.sql("create table rows as select 1 n");
      await node.postgres.stop("immediate");
      fs.writeFileSync(join(node.postgres.folder, "global/pg_control"), "damaged");
      node.isTaskRunning = fate === "still runs";
      crashedAt = Date.now();
    });
    watchTimes.lagMs = 2_000;
    // A restore takes whole seconds.
    await expect.poll(() => node.receipt?.spans[0]?.until, soon).toBeGreaterThan(crashedAt + 1_000);
    await expect.poll(() => node.receipt?.log.kind, soon).toBe(node.isTaskRunning ? "behind" : "stopped");
    const gainsPiece = async (): Promise<boolean> => {
      const before = node.pieces.length;
      await node.databases.flush(volume, "stop", never).catch(() => null);
      return node.pieces.length > before;
    };
    await expect.poll(gainsPiece, soon).toBe(false);

    await node.restartAgent();
    const restoredAt = Date.now();
    await node.databases.flush(volume, "restore", never).catch(() => null);
    expect(node.pieces.some((path) => Number.parseInt(basename(path)) >= restoredAt)).toBe(true);
  });

  it("is copied to its end if the server runs on without its databases, which is no fault of a login", async () => {
    const node = await Node.start();
    await node.noteBaseBackup();
    let damagedAt = 0;
    await node.whileNoRoundRuns(async () => {
      await node.postgres.sql("create table rows as select 1 n");
      fs.rmSync(join(node.postgres.folder, "base"), { recursive: true });
      damagedAt = Date.now();
    });
    watchTimes.lagMs = 2_000;
    await expect.poll(() => node.receipt?.spans[0]?.until, soon).toBeGreaterThan(damagedAt + 1_000);
    expect(node.receipt).toMatchObject({ obstacle: null, log: { kind: "behind" } });
  });

  it("is copied to its end if damage reads like a refused login", async () => {
    const node = await Node.start();
    await node.noteBaseBackup();
    let damagedAt = 0;
    await node.whileNoRoundRuns(async () => {
      await node.postgres.sql("create table rows as select 1 n; update pg_authid set rolname = 'lost' where rolsuper");
      damagedAt = Date.now();
    });
    await expect.poll(() => node.receipt?.spans[0]?.until, soon).toBeGreaterThan(damagedAt + 1_000);
    expect(node.receipt?.obstacle).toContain("no superuser can log in");
    await expect.poll(() => node.isIdleFor(4 * watchTimes.roundMs), soon).toBe(true);
  });

  it.skipIf(!hasMariadb("10")).for(["SIGTERM", "SIGKILL"] as const)(
    "of MariaDB is copied and bounded while it refuses the login, unless that log is off since a %s",
    async (signal) => {
      const source = new TestMariadb({ major: "10" });
      onTestFinished(() => source.close());
      await source.install();
      const node = await Node.start(source);
      await node.noteBaseBackup();
      await node.whileNoRoundRuns(async () => void (await source.sql("ALTER USER mysql@localhost ACCOUNT LOCK")));
      await expect.poll(() => node.receipt?.obstacle, soon).toContain("no known login");
      const boundLog = vi.spyOn(mariadb, "boundLog");
      onTestFinished(() => boundLog.mockRestore());
      const writtenAt = Date.now();
      await source.sql("CREATE DATABASE shop; FLUSH BINARY LOGS; CREATE TABLE shop.orders (id INT);");
      await expect.poll(() => node.receipt?.spans[0]?.until, soon).toBeGreaterThan(writtenAt);
      await expect.poll(() => boundLog, soon).toHaveBeenCalled();

      await node.whileNoRoundRuns(async () => {
        await source.stop(signal);
        await source.start({ withLog: false });
        await source.sql("INSERT INTO shop.orders VALUES (1)");
      });
      const unloggedAt = Date.now();
      await node.databases.flush(volume, "restore", never);
      expect(node.pieces.filter((path) => Number.parseInt(basename(path)) >= unloggedAt)).toEqual([]);
    },
  );

  it("is copied up to a damaged record, and says so", async () => {
    const node = await Node.start();
    await node.noteBaseBackup();
    const sound = { from: 0, until: 0 };
    await node.whileNoRoundRuns(async () => {
      sound.from = Date.now();
      await node.postgres.sql("create table rows as select 'sound' note");
      sound.until = Date.now();
      await node.postgres.sql("insert into rows values ('the damaged row')");
      const name = await node.postgres.sql("select pg_walfile_name(pg_current_wal_lsn())");
      await node.postgres.stop("immediate");
      const path = join(node.postgres.folder, "pg_wal", name);
      const segment = fs.readFileSync(path);
      fs.writeFileSync(path, segment.with(segment.indexOf("the damaged row"), 0));
      node.isTaskRunning = false;
    });
    await expect.poll(() => node.receipt?.log, soon).toEqual({ kind: "behind", why: expect.stringContaining("damaged at") });
    await node.databases.flush(volume, "restore", never);
    expect(node.receipt?.spans[0]?.until).toBeGreaterThan(sound.from);
    expect(node.receipt?.spans[0]?.until).toBeLessThanOrEqual(sound.until);

    await node.postgres.start();
    node.isTaskRunning = true;
    await expect.poll(() => node.receipt?.log, soon).toEqual({ kind: "copying" });
  });

  it("gets nothing from a volume that has begun empty", async () => {
    const node = await Node.start();
    await node.noteBaseBackup();
    await node.beginEmpty();
    await expect.poll(() => node.receipt?.needsBase, soon).toMatchObject({ cause: "gap" });
    const pieces = node.pieces;
    await node.postgres.sql("create table rows (n int)");
    await node.databases.flush(volume, "restore", never);
    expect(node.pieces).toEqual(pieces);
  });

  it("that has a gap still tells when its repository is away", async () => {
    const node = await Node.start();
    await node.noteBaseBackup();
    await node.whileNoRoundRuns(async () => {
      const switches = "for i in 1..3 loop perform pg_logical_emit_message(false, 'x', 'x'); perform pg_switch_wal(); end loop";
      await node.postgres.sql(`select pg_drop_replication_slot('aether_log'); do $$ begin ${switches}; end $$; checkpoint`);
      fs.renameSync(node.repository, `${node.repository}.away`);
    });
    watchTimes.lagMs = 2_000;
    const behind = { kind: "behind", why: expect.stringContaining("mount") };
    await expect.poll(() => node.receipt, soon).toMatchObject({ log: behind, needsBase: { cause: "gap" } });
  });

  it.for(["wal_level = minimal", "max_replication_slots = 0"])("lets its server start with %s", async (setting) => {
    const node = await Node.start();
    await node.noteBaseBackup();
    const { postgres, databases, task } = node;
    await postgres.stop();
    await databases.unblockStart(task);
    expect(fs.readdirSync(join(postgres.folder, "pg_replslot"))).toEqual(["aether_log"]);

    fs.appendFileSync(join(postgres.folder, "postgresql.conf"), `${setting}\nmax_wal_senders = 0\n`);
    await expect(postgres.start()).rejects.toThrow("replication slot");
    await databases.unblockStart(task);
    await postgres.start();
    await expect.poll(() => node.receipt?.obstacle, soon).toContain(setting.split(" ")[0]);
  });

  it("leaves no secret on a node that no longer has the database", async () => {
    const node = await Node.start();
    expect(fs.existsSync(node.secretsFolder)).toBe(true);
    node.obey(undefined);
    await expect.poll(() => fs.existsSync(node.secretsFolder), soon).toBe(false);
  });
});
