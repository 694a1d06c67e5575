/** The backup job on a volume with a real PostgreSQL, with the real restic. The test stands in for the leader and for the log's copy. */
import { randomBytes } from "node:crypto";
import { execFileSync, spawn } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { Outcome, SetStep } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { Slots } from "../../workloads/tasks/slots.ts";
import { JobRunner } from "../backup/job-runner.ts";
import { Repositories } from "../backup/repositories/repositories.ts";
import { restoreFiles } from "../backup/stored-files.ts";
import { orderOf, portsOf } from "../backup/testing/backup-story.ts";
import { makeQuickRepository } from "../backup/testing/quick-repository.ts";
import { canMount, pathOf } from "../backup/testing/servers.ts";
import { folderDriver } from "../drivers/folder.ts";
import type { Engine } from "./engine.ts";
import type { Databases } from "./ports.ts";
import { postgresql } from "./postgresql/engine.ts";
import { makePostgres } from "./postgresql/testing/archive.ts";
import { hasPostgres } from "./postgresql/testing/postgres.ts";

const epoch = { generation: 1, index: 1 };
const pieceOf = (count: number): string => `${1_800_000_000_000 + count}-00000000`;

/** The instance has the volumes `data` and `dumps`. A `sleep` stands for its process, so that a pause shows and stops no server. */
async function startNode(path: string, engine: Engine = postgresql, disk = tmpdir()) {
  const folder = fs.mkdtempSync(join(disk, "aether-base-"));
  const instance = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  onTestFinished(() => {
    instance.kill("SIGKILL");
    fs.rmSync(folder, { recursive: true, force: true });
  });
  const topOf = (name: string): string => join(folder, "volumes", `db.0.${name}`);
  for (const each of [join(topOf("data"), path), topOf("dumps")]) fs.mkdirSync(each, { recursive: true });
  fs.chmodSync(folder, 0o755);
  const repository = { location: join(folder, "repository"), password: "${secrets:password}" };
  makeQuickRepository(repository.location, "password");
  const postgres = makePostgres({ folder: join(topOf("data"), path), path, initdb: ["--wal-segsize=1"] });
  await postgres.start();
  await postgres.sql("create table notes as select 'a' as text");

  const names = ["data", "dumps"];
  const template = templateOf({ volumes: names.map((name) => ({ name, path: name, sizeBytes: 1, driver: "folder" }) as const) });
  const volumes = Object.fromEntries(names.map((name) => [name, { type: "folder", path: topOf(name) }]));
  const task = { id: "db.0.1", folder: join(folder, "tasks/db.0.1"), volumes, workload: "db", slot: "0", template } as Task;
  let flushes = 0;
  const databases: Databases = {
    withServer: async (volume, _signal, work) =>
      work(
        volume === "db.0.data"
          ? { engine, server: postgres.server, task, obstacle: await engine.findObstacle(postgres.server) }
          : null,
      ),
    flush: async () => pieceOf(++flushes),
  };
  const ports = {
    ...portsOf({ folder, driver: folderDriver(folder), instance: () => ({ task, pid: instance.pid }) }),
    databases,
  };

  function start(name: string, changes: Partial<JobOrder> = {}) {
    const policy = { ...defaultBackupPolicy, method: "snapshot", ...changes.policy, repository } as const;
    const order = orderOf({ kind: "backup" }, { volume: `db.0.${name}`, at: Date.now(), inPasses: true, ...changes, policy });
    const runner = new JobRunner(ports, `${order.volume}.${randomBytes(4).toString("hex")}`, order, null);
    runner.obey(order, epoch);
    const outcome = runner.run(new Slots(1)).then(() => (runner.report as { outcome: Outcome }).outcome);
    return { order, runner, outcome };
  }
  /** The files of the last backup of `data`, which no engine has prepared. */
  async function download(): Promise<string> {
    const { signal } = postgres.server;
    const order = orderOf({ kind: "backup" }, { policy: { ...defaultBackupPolicy, repository } });
    const secret = async (): Promise<string> => "password";
    const setting = {
      secret,
      onLocked: () => undefined,
      fetchKey: () => Promise.reject(new Error("no key")),
      runFolder: () => folder,
      cacheFolder: join(folder, "cache"),
    };
    const restic = await new Repositories(order, { ...setting, signal, cluster: order.cluster, deadHosts: () => [] }).open();
    const target = fs.mkdtempSync(join(folder, "restored-"));
    await restoreFiles(
      restic,
      (await restic.list()).findLast(({ host }) => host === "db.0.data")!,
      target,
      { signal },
    );
    fs.chmodSync(target, path === "" ? 0o700 : 0o755);
    return target;
  }
  const isPaused = (): boolean => /\) T /.test(fs.readFileSync(`/proc/${instance.pid}/stat`, "utf8"));
  return { postgres, topOf, start, download, isPaused };
}

async function readRestored(folder: string): Promise<string> {
  const restored = makePostgres({ folder });
  fs.chownSync(folder, fs.statSync(join(folder, "PG_VERSION")).uid, -1);
  await restored.start();
  return restored.sql("select string_agg(text, ' ') from notes");
}

describe.skipIf(!hasPostgres() || pathOf("restic") === undefined)("a base backup", () => {
  it("is made without a pause, between the user's hooks, and starts by itself", async () => {
    const node = await startNode("");
    const { home } = node.postgres;
    const before = ["psql", "-h", home, "-U", "postgres", "-c", "insert into notes values ('hook')"];
    const policy = { ...defaultBackupPolicy, before, after: ["touch", join(home, "after")], maxPauseMs: 0 };
    const outcome = await node.start("data", { policy }).outcome;
    expect({ ...outcome, capturedAt: undefined }).toEqual({ backup: expect.objectContaining({ consistency: "snapshot" }) });
    // The second flush is the last one before the end.
    expect(outcome.backup?.database).toMatchObject({ engine: "postgresql", path: "", logAfter: pieceOf(2) });
    expect(fs.existsSync(join(home, "after"))).toBe(true);
    expect(await readRestored(await node.download())).toBe("a hook");
  });

  it("has the volume's other files as they were at its end, and pauses only for one that keeps changing", async () => {
    const node = await startNode("18/docker");
    const top = node.topOf("data");
    fs.writeFileSync(join(top, "old"), "");
    const policy = { ...defaultBackupPolicy, before: ["sh", "-c", 'rm -f "$0/old"; echo dump >"$0/18/dump"', top] };
    const calm = await node.start("data", { policy }).outcome;
    expect([calm.fault, calm.pausedMs, calm.backup?.database?.path]).toEqual([undefined, undefined, "18/docker"]);
    const restored = await node.download();
    expect([fs.readdirSync(restored), fs.readFileSync(join(restored, "18/dump"), "utf8")]).toEqual([["18"], "dump\n"]);
    expect(fs.statSync(join(restored, "18/docker"))).toMatchObject({ uid: fs.statSync(node.postgres.folder).uid, mode: 0o40700 });
    expect(await readRestored(join(restored, "18/docker"))).toBe("a");

    const timer = setInterval(() => node.isPaused() || fs.appendFileSync(join(top, "busy"), "x"), 50);
    const busy = await node.start("data").outcome.finally(() => clearInterval(timer));
    expect(busy).toMatchObject({ pausedMs: expect.any(Number), backup: { consistency: "frozen", database: {} } });
  });

  it("ends before a set's pause, in which the instance's other volume does not stop the database", async () => {
    const node = await startNode("");
    const set = { id: "5f3a9c1e", instances: 1, inStep: true };
    const jobs = ["data", "dumps"].map((name) => node.start(name, { set }));
    let preparedAt = 0;
    for (const step of ["read", "hooked", "prepared", "captured"] satisfies SetStep[]) {
      await expect
        .poll(() => jobs.map(({ runner }) => runner.report), { timeout: 60_000 })
        .toMatchObject([{ reached: step }, { reached: step }]);
      expect(node.isPaused()).toBe(false);
      if (step === "prepared") preparedAt = Date.now();
      await node.postgres.sql(`insert into notes values ('${step}')`);
      for (const { runner, order } of jobs) runner.obey({ ...order, set: { ...set, passed: step } }, epoch);
    }
    const [data, dumps] = await Promise.all(jobs.map(({ outcome }) => outcome));
    expect([data?.fault, dumps?.fault, dumps?.backup?.consistency]).toEqual([undefined, undefined, "snapshot"]);
    expect(data?.backup?.database?.endedAt).toBeLessThanOrEqual(preparedAt);
    expect(await readRestored(await node.download())).toBe("a read hooked");
  });

  it("gives way to an ordinary backup, which says why unless the policy asks for that", async () => {
    const node = await startNode("");
    const off = await node.start("data", { policy: { ...defaultBackupPolicy, restoreWindowMs: 0 } }).outcome;
    expect([off.backup?.consistency, off.backup?.database, off.databaseObstacle]).toEqual(["frozen", undefined, undefined]);
    fs.writeFileSync(join(node.postgres.folder, "patroni.dynamic.json"), "{}");
    const hindered = await node.start("data").outcome;
    expect([hindered.backup?.consistency, hindered.backup?.database]).toEqual(["frozen", undefined]);
    expect(hindered.databaseObstacle).toContain("Patroni");
  });

  it.skipIf(!canMount())("is made on a disk that is nearly full, but its log does not fill that", async () => {
    let logBytes = 0;
    const backUp: Engine["backUp"] = (_server, target) =>
      target.storeLiveFiles([], async (overlay) => {
        fs.writeFileSync(join(overlay, "log"), Buffer.alloc(logBytes));
        await sleep(1_000);
      });
    const disk = fs.mkdtempSync(join(tmpdir(), "aether-small-"));
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=200m", "none", disk]);
    onTestFinished(() => {
      execFileSync("umount", ["--lazy", disk]);
      fs.rmdirSync(disk);
    });
    const node = await startNode("", { ...postgresql, backUp }, disk);
    const readFreeBytes = (): number => fs.statfsSync(disk).bfree * fs.statfsSync(disk).bsize;
    const belowReserveBytes = 16 * 2 ** 20;
    fs.writeFileSync(join(disk, "other"), Buffer.alloc(readFreeBytes() - belowReserveBytes));
    expect((await node.start("data").outcome).fault).toBeUndefined();

    fs.rmSync(join(disk, "other"));
    logBytes = readFreeBytes() - belowReserveBytes;
    expect((await node.start("data").outcome).fault).toContain("the disk that holds the database's log");
    expect(readFreeBytes()).toBeGreaterThan(logBytes);
  });

  it.for(["", "mysql"])("can be a stream, in the data folder %j, unless its program fails", async (path) => {
    const content = randomBytes(3 * 2 ** 20);
    let code = 0;
    const backUp: Engine["backUp"] = (_server, target) =>
      target.storeStream("all", Readable.from([content]), Promise.resolve(code));
    const node = await startNode(path, { ...postgresql, backUp });
    const stored = await node.start("data").outcome;
    expect([stored.fault, stored.backup?.database?.logAfter]).toEqual([undefined, pieceOf(1)]);
    const folder = join(await node.download(), path);
    expect([fs.readdirSync(folder), fs.readFileSync(join(folder, "all")).equals(content)]).toEqual([["all"], true]);
    code = 3;
    const failed = await node.start("data").outcome;
    expect([failed.backup, failed.fault]).toEqual([undefined, "the database's backup program has exited with code 3"]);
  });
});
