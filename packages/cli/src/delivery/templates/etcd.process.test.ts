/**
 * docs/start/run-etcd.md is typed in on the cluster of `npm start`, under a writer. After each step every member must have every write that
 * etcd has acknowledged. Between the page's lines the tests also kill a node, and all members at once. They build on each other.
 */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { InstanceRecord } from "@aether/cloud/internal/local/registry";
import { leaderOf } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { isAlive } from "@aether/node/internal/agent/workloads/runtime/processes";
import { signalProcess } from "@aether/system/internal/process-table";
import { Bindings, readPage } from "../../testing/page.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { EtcdWriter } from "./testing/etcd-writer.ts";

const page = readFileSync(join(import.meta.dirname, "../../../../../docs/start/run-etcd.md"), "utf8");
const patiently = { timeout: 90_000, interval: 250 };
const canRun = ["etcd --version", "etcdctl version", "restic version"].every(
  (line) => spawnSync("sh", ["-c", line]).status === 0,
);

describe.skipIf(!canRun)("docs/start/run-etcd.md", { timeout: 400_000 }, () => {
  const untyped = [...readPage(page)];
  const names = new Bindings(page);
  const writer = new EtcdWriter();
  let shell: PageShell;
  let hasFailed = false;

  beforeAll(() => {
    shell = new PageShell();
    shell.runMs = 150_000;
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail" || hasFailed) return;
    hasFailed = true;
    console.error((await shell.run("aether workload show etcd; aether logs etcd --limit 25")).printed.join("\n"));
  }, 60_000);
  afterAll(async () => {
    await writer.stop();
    await shell.dispose();
  }, 120_000);

  async function run(line: string, exitCode = 0): Promise<readonly string[]> {
    if (hasFailed) throw new Error("an earlier step has failed");
    const { code, printed } = await shell.run(line);
    expect(code, `${line}\n${printed.join("\n")}\n`).toBe(exitCode);
    return printed;
  }

  /** Types up to the next line that holds `text`, which is left for later. Without a text it types the rest. */
  async function typeUpTo(text?: string): Promise<void> {
    const count = text === undefined ? untyped.length : untyped.findIndex((command) => command.text.includes(text));
    expect(count, `the page has no further line with ${text}`).not.toBe(-1);
    for (const { line, text: typed, exitCode, prints } of untyped.splice(0, count)) {
      const printed = await run(names.fill(typed), exitCode);
      expect(prints && names.firstMissing(prints, printed), `line ${line}: ${typed}\n${printed.join("\n")}\n`).toBeNull();
    }
  }

  const inCluster = (path: string): string => join(shell.folder, "home/.aether/clusters/local", path);

  /** The running etcd processes of this cluster's nodes. */
  const listPrograms = (node = "*") =>
    globSync(inCluster(`agents/${node}/data/tasks/etcd.*`))
      .flatMap((folder) => leaderOf({ id: "", folder }) ?? [])
      .filter(isAlive)
      .map(({ pid }) => pid)
      .toSorted((a, b) => a - b);

  /** Writes go on, and so many members have all that was acknowledged. */
  async function expectAllWrites(members: number): Promise<void> {
    const count = writer.acknowledged.length;
    await expect.poll(() => writer.acknowledged.length, patiently).toBeGreaterThan(count + 2);
    await expect.poll(async () => (await writer.findMissing()).length, patiently).toBe(members);
    expect((await writer.findMissing()).flat()).toEqual([]);
  }

  it("three members find each other, although none is ready alone", async () => {
    await typeUpTo("384MiB");
    writer.start(
      /http:\/\/(127\.\d+\.\d+)\.\d+:2379/.exec((await run("aether exec etcd -- etcdctl member list")).join())?.[1] ?? "",
    );
    await expectAllWrites(3);
  });

  it("an update replaces all members", async () => {
    const before = listPrograms();
    await typeUpTo("--no-such-flag");
    expect(listPrograms().filter((pid) => !before.includes(pid))).toHaveLength(3);
    await expectAllWrites(3);
  });

  it("a bad release touches only one", async () => {
    const before = listPrograms();
    await typeUpTo("/spread_strict/");
    await expectAllWrites(3);
    expect(listPrograms().filter((pid) => before.includes(pid))).toHaveLength(2);
  });

  it("scaling to five and back restarts none of the first three", async () => {
    const before = listPrograms();
    await typeUpTo("--instances 3");
    await expectAllWrites(5);
    await typeUpTo("node drain");
    await expectAllWrites(3);
    expect(listPrograms()).toEqual(before);
  });

  it("two members serve during a drain", async () => {
    await typeUpTo("node undrain");
    await expectAllWrites(2);
    await typeUpTo("--empty");
    await expectAllWrites(3);
  });

  it("and while a node is dead", async () => {
    await run("aether fence lock n3 --reason test");
    for (const registry of ["instances", "agent-instances"]) {
      const record = JSON.parse(readFileSync(inCluster(`${registry}/n3.json`), "utf8")) as InstanceRecord;
      if (record.process !== null) signalProcess(record.process, "SIGKILL");
    }
    for (const pid of listPrograms("n3")) process.kill(pid, "SIGKILL");
    await expectAllWrites(2);
    await run("aether cluster start");
    await expectAllWrites(3);
    await run("aether fence unlock n3");
  });

  it("the members form a quorum again after all were killed at once", async () => {
    const programs = listPrograms();
    expect(programs).toHaveLength(3);
    for (const pid of programs) process.kill(pid, "SIGKILL");
    await expectAllWrites(3);
  });

  it("a member that starts empty joins as a new one", async () => {
    const listIds = async () => (await run("aether exec etcd.0 -- etcdctl member list")).map((line) => line.split(",")[0]);
    await run("aether workload start etcd");
    const before = await listIds();
    await typeUpTo("mkdir backups");
    await expectAllWrites(3);
    const after = await listIds();
    expect([after.length, after.filter((id) => before.includes(id)).length]).toEqual([3, 2]);
  });

  it("a restore brings all members back to the moment of the backup", async () => {
    await typeUpTo("app backup create");
    const beforeBackup = [...writer.acknowledged];
    await typeUpTo("app restore");
    const afterBackup = writer.acknowledged.at(-1);
    await typeUpTo("cluster destroy");
    await expect.poll(async () => (await writer.findMissing()).length, patiently).toBe(3);
    const [missing = [], ...ofOthers] = await writer.findMissing();
    expect(ofOthers).toEqual([missing, missing]);
    expect(missing).toContain(afterBackup);
    expect(missing.filter((key) => beforeBackup.includes(key))).toEqual([]);
  });

  it("the last line cleans up", () => typeUpTo());
});
