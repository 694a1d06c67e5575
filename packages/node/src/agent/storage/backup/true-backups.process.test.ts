/**
 * What a backup holds, with the real restic and QEMU. No guest boots: qemu-io writes through the running QEMU, as a guest would.
 * AETHER_SEED chooses other moments.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { exportDrives, nbdSocket } from "../../workloads/migration/nbd.ts";
import { makeRunFolder } from "../../workloads/runtime/launcher.ts";
import { dataDirOf, disposeTask, taskOf } from "../../workloads/runtime/testing/task.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { beginDiskBackup } from "../../workloads/runtime/vm/disk-backup.ts";
import { copyAtOneMoment, TrackedDisk } from "../../workloads/runtime/vm/disk-copy.ts";
import { admitEngine, findEngineUser } from "../../workloads/runtime/vm/engine-user.ts";
import { listDrives, withMonitor } from "../../workloads/runtime/vm/monitor.ts";
import { bareOptions, qemu } from "../../workloads/runtime/vm/qemu-command.ts";
import { userOptions, withUser } from "../../workloads/runtime/vm/qemu-user.ts";
import { askMonitor } from "../../workloads/runtime/vm/qmp.ts";
import { has, linux } from "../../workloads/runtime/vm/testing/guests.ts";
import { folderDriver } from "../drivers/folder.ts";
import { Qcow2Driver } from "../drivers/qcow2.ts";
import { SharedDriver } from "../drivers/shared-folder.ts";
import { startJob, type Instance } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";
import * as records from "./testing/true-backups.ts";

const { sizeBytes, slotCount, writtenVolume: volume } = records;
const seed = Number(process.env["AETHER_SEED"] ?? 1);
const patiently = { timeout: 60_000, interval: 10 };
const slotBytes = sizeBytes / 2 / slotCount;
type DriverName = "folder" | "shared" | "qcow2";

/** An agent's data folder with a repository, and the volume of a machine that does not run yet. */
async function setUp(name: DriverName) {
  const task = taskOf(
    { kind: "vm", vm: linux, volumes: [{ name: "data", path: "/", sizeBytes, driver: name }] },
    { workload: "story" },
  );
  const folder = dataDirOf(task);
  onTestFinished(() => disposeTask(task));
  fs.mkdirSync(join(folder, "aether-volumes"));
  makeQuickRepository(join(folder, "repository"), "password");
  const folders = name === "shared" ? new SharedDriver(folder) : folderDriver(folder);
  const driver = name === "qcow2" ? new Qcow2Driver(folders) : folders;
  const disk = await driver.attach(volume, sizeBytes, "folder");
  const node = {
    folder,
    driver,
    data: disk.path,
    machine: { ...task, volumes: { data: disk } },
    format: name === "qcow2" ? "qcow2" : "raw",
    running: undefined as Instance | undefined,
    instance: (): Instance | undefined => node.running,
    start: (job: JobTask, changes: Partial<JobOrder> = {}) => startJob(node, job, { volume, driver: name, ...changes }),
    backUp: (changes: Partial<JobOrder> = {}) => node.start({ kind: "backup" }, changes).outcome,
    /** From now on this script runs in place of the program, which it finds in `$real`. */
    wrap(program: string, script: string): void {
      fs.writeFileSync(join(folder, program), `#!/bin/sh\nreal=${pathOf(program)}\n${script}`, { mode: 0o755 });
      vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
      onTestFinished(() => void vi.unstubAllEnvs());
    },
  };
  return node;
}
type Node = Awaited<ReturnType<typeof setUp>>;

/** The slots fill the first half. The second stays a hole. */
function makeDisk({ data, format }: Node): string {
  const file = join(data, `disk.${format}`);
  execFileSync("qemu-img", ["create", "-q", "-f", format, file, `${sizeBytes}`]);
  execFileSync("qemu-io", ["-f", format, "-c", `write -P ${byteOf(0)} 0 ${sizeBytes / 2}`, file]);
  return file;
}

const byteOf = (record: number): number => 1 + (record % 251);

async function startMachine(node: Node, file = makeDisk(node)): Promise<records.Writer> {
  const runFolder = makeRunFolder(node.machine);
  const drive = `if=none,id=root,format=${node.format},file=${file}`;
  const words = [...bareOptions, "-machine", "none", "-qmp", "unix:qmp,server=on,wait=off", "-drive", drive];
  const user = await findEngineUser(node.machine);
  await admitEngine(runFolder, user);
  const child = spawn(qemu, user === null ? words : withUser(words, await userOptions(user)), { cwd: runFolder, detached: true });
  const exited = once(child, "exit");
  await expect.poll(() => askQemu(node, "query-status").catch(String), patiently).toMatchObject({ running: true });
  await withMonitor(runFolder, "qmp", AbortSignal.timeout(60_000), async (monitor) =>
    exportDrives(monitor, runFolder, await listDrives(monitor), true),
  );
  const guest = spawn("qemu-io", ["-f", "raw", `nbd+unix:///root?socket=${join(runFolder, nbdSocket)}`], { stdio: "pipe" });
  guest.stdin.on("error", () => undefined);
  let acknowledged = 0;
  // -f: the answer comes when the record is on the disk.
  const write = (record: number) =>
    guest.stdin.write(`write -f -P ${byteOf(record)} ${records.slotOf(record) * slotBytes} 512\n`);
  createInterface({ input: guest.stdout }).on("line", (line) => {
    if (!line.includes("wrote 512/512")) return;
    acknowledged += 1;
    write(acknowledged + 1);
  });
  write(1);
  const stop = async (): Promise<void> => {
    guest.kill("SIGKILL");
    child.kill("SIGKILL");
    await exited;
  };
  onTestFinished(stop);
  return {
    task: node.machine,
    pid: child.pid,
    acknowledged: () => acknowledged,
    stop,
    readRestored: (path) => readDisk(node, path),
  };
}

const askQemu = (node: Node, command: string) => askMonitor(makeRunFolder(node.machine), command, AbortSignal.timeout(60_000));

function readDisk({ folder, format }: Node, restored: string): (record: number) => boolean {
  execFileSync("qemu-img", ["convert", "-f", format, "-O", "raw", join(restored, `disk.${format}`), join(folder, "read")]);
  const found = fs.readFileSync(join(folder, "read"));
  return (record) => {
    const bytes = records.slotsAfter(record).map(byteOf);
    if (bytes.some((byte, slot) => found[slot * slotBytes] !== byte)) return false;
    const expected = Buffer.alloc(sizeBytes).fill(byteOf(0), 0, sizeBytes / 2);
    for (const [slot, byte] of bytes.entries()) expected.fill(byte, slot * slotBytes, slot * slotBytes + 512);
    return expected.equals(found);
  };
}

describe.skipIf(!has("restic") || !has(qemu) || !has("qemu-img"))("a running machine's backup", { timeout: 120_000 }, () => {
  const machine = { machine: true };

  it.for([
    ["folder", {}],
    ["shared", { method: "live", before: ["true"] }],
    ["qcow2", { method: "snapshot" }],
  ] as const)("on %s with %j is a state that existed, and needs no pause", async ([driver, keys]) => {
    const node = await setUp(driver);
    const policy = { ...defaultBackupPolicy, ...keys, maxPauseMs: 0 };
    await records.checkBackups(node, await startMachine(node), { seed, rounds: 2, order: { ...machine, driver, policy } });
    expect([await askQemu(node, "query-jobs"), fs.existsSync(`${node.data}@scratch`)]).toEqual([[], false]);
  });

  it("has the firmware's files, takes no room for holes, and needs no change of owner", async () => {
    const node = await setUp("folder");
    fs.writeFileSync(join(node.data, "disk.vars"), "variables");
    node.running = await startMachine(node);
    node.wrap("chown", "exit 1");
    node.wrap("restic", `[ $1 != backup ] || stat -c '%b %a' disk.raw >${node.folder}/copy; exec $real "$@"`);
    const { backup, fault } = await node.backUp(machine);
    const [blocks, mode] = fs.readFileSync(join(node.folder, "copy"), "utf8").trim().split(" ");
    expect([fault, Number(blocks) * 512 < 0.6 * sizeBytes, mode]).toEqual([undefined, true, "600"]);
    const restored = await records.restoreCopy(node, backup?.id ?? "", machine);
    expect(fs.readFileSync(join(restored, "disk.vars"), "utf8")).toBe("variables");
  });

  it("begins again by QEMU when the machine starts while its stopped disk is read", async () => {
    const node = await setUp("folder");
    const file = makeDisk(node);
    const reading = join(node.folder, "reading");
    node.wrap("restic", `if [ $1 = backup ] && mkdir ${reading}; then exec sleep 600; fi; exec $real "$@"`);
    const job = node.start({ kind: "backup" }, machine);
    await expect.poll(() => fs.existsSync(reading), patiently).toBe(true);
    node.running = { task: node.machine, pid: undefined };
    job.tasksChanged();
    await startMachine(node, file);
    expect(await job.outcome).toEqual({
      backup: expect.objectContaining({ consistency: "snapshot" }),
      capturedAt: expect.any(Number),
    });
  });

  it("fails when the machine ends during the copy, and stores nothing", async () => {
    const node = await setUp("folder");
    node.running = await startMachine(node);
    // The firmware's files are compared when the copy has begun.
    fs.writeFileSync(join(node.data, "disk.vars"), "variables");
    node.wrap("cmp", `kill -KILL ${node.running.pid}`);
    expect((await node.backUp(machine)).fault).toContain("the machine has stopped while QEMU copied its disk");
    expect(fs.readdirSync(join(node.folder, "repository/snapshots"))).toEqual([]);
  });

  it("that an agent has left in QEMU is ended by the next, also if the job is cancelled", async () => {
    const node = await setUp("folder");
    node.running = await startMachine(node);
    fs.mkdirSync(`${node.data}@scratch`);
    await beginDiskBackup({ runFolder: makeRunFolder(node.machine), drive: "root" }, `${node.data}@scratch/disk.raw`);
    const job = startJob({ ...node, isResumed: true }, { kind: "backup" }, { ...machine, cancelling: true });
    expect([await job.outcome, await askQemu(node, "query-jobs")]).toEqual([{ fault: "it was cancelled" }, []]);
    expect(fs.existsSync(`${node.data}@scratch`)).toBe(false);
  });

  it("is a state that existed also while a replica's copies follow each other", async () => {
    const node = await setUp("qcow2");
    const writer = await startMachine(node);
    const tracked = new TrackedDisk({ runFolder: makeRunFolder(node.machine), drive: "root" }, 2 ** 20);
    const done = new AbortController();
    const idle = () => Promise.resolve();
    async function replicate(): Promise<number> {
      let copies = 0;
      for (let tries = 0; !done.signal.aborted; tries++) {
        const image = join(node.folder, "changes");
        await runTool("qemu-img", ["create", "-q", "-f", "qcow2", image, `${sizeBytes}`]);
        const copy = { disk: tracked, image, since: undefined, next: `${tries}`, checkRoom: idle, signal: done.signal };
        if (await succeeds(copyAtOneMoment([{ onBegun: idle, copy }]))) copies += 1;
      }
      return copies;
    }
    const copies = replicate();
    const trial = { seed, rounds: 2, order: { ...machine, driver: "qcow2" } } as const;
    await records.checkBackups(node, writer, trial).finally(() => done.abort());
    expect(await copies).toBeGreaterThan(0);
  });

  it("is made in a pause, or fails, if the engine has no backup job", async () => {
    const node = await setUp("folder");
    const writer = await startMachine(node);
    const template = { ...node.machine.template, vm: { ...linux, engine: "firecracker" } } as const;
    node.running = { task: { ...node.machine, template }, pid: writer.pid };
    const within = (maxPauseMs: number) => node.backUp({ ...machine, policy: { ...defaultBackupPolicy, maxPauseMs } });
    expect((await within(0)).fault).toContain("raise max_pause");
    expect((await within(60_000)).backup?.consistency).toBe("frozen");
  });
});

describe.skipIf(!has("restic"))("a folder's backup", { timeout: 120_000 }, () => {
  it.for(["folder", "shared"] as const)('on %s with method = "snapshot" is a state that existed', async (name) => {
    await records.backsUpOneMomentOfFiles((await setUp(name)).driver, name, seed, 2);
  });

  it.skipIf(!has("python3")).for(["/var/tmp", "/dev/shm"])("in %s has the last write to a mapped file", async (parent) => {
    vi.stubEnv("TMPDIR", parent);
    const node = await setUp("folder");
    const counter = `import mmap, sys
page = mmap.mmap((file := open("count", "r+b")).fileno(), 1)
for line in sys.stdin: page[0] = ord(line[0]); print(flush=True)`;
    fs.writeFileSync(join(node.data, "count"), "0");
    const child = spawn("python3", ["-c", counter], { cwd: node.data });
    onTestFinished(() => void child.kill("SIGKILL"));
    const lines = createInterface({ input: child.stdout });
    async function count(digit: string): Promise<void> {
      child.stdin.write(`${digit}\n`);
      await once(lines, "line");
    }
    const backUpAndRead = async () =>
      fs.readFileSync(join(await records.restoreCopy(node, (await node.backUp()).backup?.id ?? "", {}), "count"), "utf8");
    node.running = { task: records.processTask, pid: child.pid };
    const gate = join(node.folder, "gate");
    node.wrap(
      "restic",
      `[ $1 != backup ] || { echo "$*" >>${gate}.calls; while [ -e ${gate} ]; do sleep 0.02; done; }; exec $real "$@"`,
    );
    fs.writeFileSync(gate, "");
    const first = node.backUp();
    await expect.poll(() => fs.existsSync(`${gate}.calls`), patiently).toBe(true);
    // The page is dirty again after the flush, and before restic reads it.
    await count("1");
    fs.rmSync(gate);
    await first;
    await count("2");
    expect(await backUpAndRead()).toBe("2");
    // A page that has been dirty for long.
    await count("3");
    fs.utimesSync(join(node.data, "count"), 1, 1);
    await node.backUp();
    await count("4");
    expect(await backUpAndRead()).toBe("4");
    const calls = fs.readFileSync(`${gate}.calls`, "utf8").trim().split("\n");
    const isInMemory = /tmpfs|overlayfs/.test(execFileSync("stat", ["-f", "-c", "%T", parent], { encoding: "utf8" }));
    expect(calls.map((call) => call.includes("--force"))).toEqual([true, isInMemory, isInMemory, isInMemory]);
  });

  it("has the cluster's date, and outlives retention beside a misdated one and one that no job has reported", async () => {
    const node = await setUp("folder");
    fs.writeFileSync(join(node.data, "file"), "");
    const now = Date.UTC(2020, 5, 1, 12, 0, 0, 250);
    const made = async (at: number) => ({ id: (await node.backUp({ at })).backup?.id ?? "", at });
    const misdated = await made(now + 365 * 86_400_000);
    await made(now - 2_000);
    const good = await made(now - 1_000);
    const policy = { ...defaultBackupPolicy, keep: { last: 1 } };
    const upkeep = async (changes = {}) =>
      (await node.start({ kind: "verify", upkeep: true }, { at: now, policy, ...changes }).outcome).backups;
    expect(await upkeep()).toMatchObject([good, misdated]);
    const unreported = await made(now - 500);
    expect(await upkeep({ lastBackup: good.id })).toMatchObject([good, unreported, misdated]);
  });

  it("removes no earlier one of the last 24 hours, unless the policy says how many stay", async () => {
    const node = await setUp("folder");
    fs.writeFileSync(join(node.data, "file"), "");
    const now = Date.UTC(2020, 5, 2, 12);
    const made = async (hoursAgo: number) => ({ id: (await node.backUp({ at: now - hoursAgo * 3_600_000 })).backup?.id ?? "" });
    const upkeep = async (keep: object) => {
      const policy = { ...defaultBackupPolicy, keep };
      return (await node.start({ kind: "verify", upkeep: true }, { at: now, policy }).outcome).backups;
    };
    await made(30);
    const yesterday = await made(26);
    const atNight = await made(9);
    const afterMistake = await made(1);
    expect(await upkeep({ daily: 7 })).toMatchObject([yesterday, atNight, afterMistake]);
    expect(await upkeep({ daily: 7, last: 1 })).toMatchObject([yesterday, afterMistake]);
  });
});
