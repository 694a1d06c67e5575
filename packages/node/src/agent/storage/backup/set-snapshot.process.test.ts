/** The node's side of a set: two volumes of one real process, with the real restic. The test stands in for the leader. */
import { spawn } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobReport, JobTask, Outcome, SetStep } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished } from "vitest";
import { AgentFolder } from "../../folder.ts";
import type { AgentDisk } from "../../host.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { folderDriver } from "../drivers/folder.ts";
import { VolumeJobs } from "./jobs.ts";
import { orderOf } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

/** One more than a node has slots. */
const names = ["left", "middle", "right"];
const patiently = { timeout: 60_000, interval: 20 };
const set = { id: "5f3a9c1e", instances: 1, inStep: true, application: "shop" };

async function startNode(maxPauseMs: number, mounted = names) {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-set-"));
  for (const name of names) fs.mkdirSync(join(folder, "volumes", `db.0.${name}`), { recursive: true });
  const repository = { location: join(folder, "repository"), password: "${secrets:password}" };
  makeQuickRepository(repository.location, "password");
  const policy = { ...defaultBackupPolicy, repository, method: "snapshot", maxPauseMs, keep: { last: 1 } } as const;
  const writer = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  const volumes = mounted.map((name) => ({ name, path: name, sizeBytes: 1, driver: "folder" }) as const);
  const jobs = await VolumeJobs.open({
    folder: new AgentFolder(folder, { writeDurably: fs.promises.writeFile } as unknown as AgentDisk),
    log: { info: () => undefined, warn: () => undefined },
    launcher: { locate: () => ({ cgroups: [], mark: "", pid: writer.pid, start: 0 }) },
    driver: () => Promise.resolve(folderDriver(folder)),
    tasks: () => [
      {
        id: "db.0.1",
        folder: join(folder, "tasks/db.0.1"),
        volumes: {},
        workload: "db",
        slot: "0",
        template: templateOf({ volumes }),
      } as Task,
    ],
    exec: () => Promise.reject(new Error("there are no hooks")),
    fillCommand: async (_task, command) => command,
    openBeside: () => Promise.reject(new Error("this test has no service")),
    logFile: () => undefined,
    artifacts: { fetch: (digest) => Promise.resolve(join(folder, digest)) },
    fetchSecrets: (paths) => Promise.resolve(paths.map(() => ({ value: btoa("password") }))),
    onChange: () => undefined,
  });
  onTestFinished(async () => {
    await jobs.close();
    writer.kill("SIGKILL");
    fs.rmSync(folder, { recursive: true, force: true });
  });

  let ordered: readonly string[] = [];
  const reports = (): readonly (JobReport | undefined)[] => ordered.map((key) => jobs.states[key]);
  function order(id: string, task: JobTask, changes: Partial<JobOrder>, some = names): void {
    const orders = some.map((name) =>
      orderOf(task, { volume: `db.0.${name}`, fullName: `shop/db.0.${name}`, policy, at: Date.now(), ...changes }),
    );
    const things = Object.fromEntries(orders.map((each) => [`volume-job/${each.volume}.${id}`, each]));
    ordered = Object.keys(things);
    jobs.obey({ view: { epoch: { generation: 1, index: 1 }, things, refused: [] }, settled: true, carries: true, leaseUntil: 0 });
  }
  return {
    order,
    pass: (passed?: SetStep) => order(set.id, { kind: "backup" }, { inPasses: true, set: { ...set, ...(passed && { passed }) } }),
    async reach(reached: SetStep): Promise<void> {
      await expect.poll(reports, patiently).toMatchObject(names.map(() => ({ reached })));
    },
    isPaused: () => /\) T /.test(fs.readFileSync(`/proc/${writer.pid}/stat`, "utf8")),
    async end(): Promise<readonly Outcome[]> {
      await expect.poll(reports, patiently).toMatchObject(ordered.map(() => ({ outcome: {} })));
      return reports().map((report) => (report as { outcome: Outcome }).outcome);
    },
  };
}

describe.skipIf(pathOf("restic") === undefined)("the backups of a set", { timeout: 120_000 }, () => {
  it("share one pause from the first step to the second, and stay in the repository while the leader says so", async () => {
    const node = await startNode(60_000);
    node.pass();
    await node.reach("read");
    node.pass("read");
    await node.reach("hooked");
    node.pass("hooked");
    await node.reach("prepared");
    expect(node.isPaused()).toBe(false);
    node.pass("prepared");
    await node.reach("captured");
    expect(node.isPaused()).toBe(true);
    node.pass("captured");
    expect(await node.end()).toMatchObject(names.map(() => ({ backup: { consistency: "frozen" } })));
    expect(node.isPaused()).toBe(false);

    // A new cluster has given the service another id.
    node.order("00000004", { kind: "list", from: "shop-db.0.left" }, { volume: "shop-db.0.left" }, ["left"]);
    expect((await node.end())[0]?.backups).toMatchObject([{ set }]);

    const listSets = async (id: string, changes: Partial<JobOrder>) => {
      node.order(id, { kind: "verify", upkeep: true }, { at: Date.now() + 60_000, ...changes }, ["left"]);
      return (await node.end())[0]?.backups?.map((backup) => backup.set);
    };
    node.order("00000001", { kind: "backup" }, { at: Date.now() + 2_000 }, ["left"]);
    await node.end();
    expect(await listSets("00000002", { keptSets: [set.id] })).toEqual([set, undefined]);
    expect(await listSets("00000003", {})).toEqual([undefined]);
  });

  it("pass both steps also where no instance has the volume", async () => {
    const node = await startNode(60_000, ["left"]);
    node.pass();
    await node.reach("read");
    node.pass("read");
    await node.reach("hooked");
    node.pass("hooked");
    await node.reach("prepared");
    node.pass("prepared");
    await node.reach("captured");
    node.pass("captured");
    const outcomes = await node.end();
    expect(outcomes.map(({ backup }) => backup?.consistency)).toEqual(["frozen", "stopped", "stopped"]);
  });

  it("let the instance go on, and fail, if the leader is not heard within max_pause", async () => {
    const node = await startNode(2_000);
    node.pass();
    await node.reach("read");
    node.pass("read");
    await node.reach("hooked");
    node.pass("hooked");
    await node.reach("prepared");
    node.pass("prepared");
    expect(await node.end()).toEqual(names.map(() => ({ fault: expect.stringContaining("raise max_pause") })));
    expect(node.isPaused()).toBe(false);
  });

  it("take no snapshot after the others have taken theirs", async () => {
    const node = await startNode(60_000);
    node.pass("captured");
    expect(await node.end()).toEqual(names.map(() => ({ fault: expect.stringContaining("another moment") })));
  });
});
