/** What the backup of a whole machine holds and reads, with the real restic and QEMU. */
import { execFileSync, spawn } from "node:child_process";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { TrackedDisk } from "../../../workloads/runtime/vm/disk-copy.ts";
import { FrozenDisks } from "../../../workloads/runtime/vm/frozen-disks.ts";
import { qemu } from "../../../workloads/runtime/vm/qemu-command.ts";
import { has } from "../../../workloads/runtime/vm/testing/guests.ts";
import { growImage } from "../../drivers/qcow2.ts";
import { startJob } from "../testing/backup-story.ts";
import { diskNames, MachineBench, type DiskName } from "../testing/machine-bench.ts";
import { pathOf } from "../testing/servers.ts";
import { staging } from "./back-up.ts";

const MiB = 2 ** 20;
const sizeBytes = 64 * MiB;

/** Each disk has 12 MiB of data at its start. */
async function runningMachine(): Promise<MachineBench> {
  const machine = await MachineBench.open(sizeBytes);
  onTestFinished(() => machine.dispose());
  await machine.start();
  for (const name of diskNames) await machine.write(name, "write -P 1 0 12M");
  return machine;
}

async function backUp(machine: MachineBench) {
  const { fault, backup, readBytes } = await machine.run({ kind: "backup" });
  expect(fault).toBeUndefined();
  return { id: backup?.id ?? "", readMiB: (readBytes ?? 0) / MiB };
}

function contentOf(machine: MachineBench, name: DiskName, workload = "pc"): Buffer {
  const raw = join(machine.folder, "read");
  execFileSync("qemu-img", ["convert", "-U", "-O", "raw", machine.fileOf(name, workload), raw]);
  return fs.readFileSync(raw);
}

async function readDisks(machine: MachineBench): Promise<readonly Buffer[]> {
  for (const name of machine.instance() === undefined ? [] : diskNames)
    await machine.ask("human-monitor-command", { "command-line": `qemu-io ${name === "root" ? name : "volume0"} flush` });
  return diskNames.map((name) => contentOf(machine, name));
}

async function restored(machine: MachineBench, backup: string): Promise<readonly Buffer[]> {
  expect((await machine.restore(backup)).fault).toBeUndefined();
  return diskNames.map((name) => contentOf(machine, name, "copy"));
}

async function expectRestore(machine: MachineBench, backup: string, expected?: readonly Buffer[]): Promise<void> {
  const wanted = expected ?? (await readDisks(machine));
  expect((await restored(machine, backup)).map((disk, at) => wanted[at]?.equals(disk))).toEqual([true, true]);
}

/** From now on this script runs in place of restic, which it finds in `$real`. */
function wrapRestic({ folder }: MachineBench, script: string): void {
  fs.writeFileSync(join(folder, "restic"), `#!/bin/sh\nreal=${pathOf("restic")}\n${script}\nexec $real "$@"`, { mode: 0o755 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  onTestFinished(() => void vi.unstubAllEnvs());
}

const restic = ({ folder }: MachineBench, ...words: string[]): string =>
  execFileSync("restic", ["-r", join(folder, "repository"), "--no-cache", ...words], {
    encoding: "utf8",
    env: { ...process.env, RESTIC_PASSWORD: "password" },
  });
const countSnapshots = ({ folder }: MachineBench): number => fs.readdirSync(join(folder, "repository/snapshots")).length;

describe.skipIf(!has("restic") || !has(qemu) || !has("qemu-nbd"))("a machine's backup", { timeout: 150_000 }, () => {
  it("brings its generated secrets back", async () => {
    const machine = await MachineBench.open(sizeBytes);
    onTestFinished(() => machine.dispose());
    const secrets = [{ path: "shop/db", use: "pc PASSWORD 0" }];
    const { backup } = await machine.run({ kind: "backup" }, { secrets });
    const outcome = await machine.run({ kind: "restore", from: allDisksOf("pc.0"), backup: backup?.id ?? "" }, { secrets });
    expect(outcome).toMatchObject({ sealedSecrets: [{ path: "shop/db", sealed: { data: btoa("password") } }] });
  });

  it("has both disks at one record while the guest writes and discards", async () => {
    const machine = await runningMachine();
    const offsetOf = (record: number): number => ((record * 7) % 16) * 4 * MiB;
    const byteOf = (record: number): number => 2 + (record % 251);
    let acknowledged = 0;
    const done = new AbortController();
    async function writeRecords(): Promise<void> {
      for (let record = 1; !done.signal.aborted; acknowledged = record++)
        for (const name of diskNames) {
          await machine.write(name, `write -z -u ${offsetOf(record + 1)} 64k`);
          await machine.write(name, `write -P ${byteOf(record)} ${offsetOf(record)} 64k`);
        }
    }
    /** The first byte of each slot, after so many of the writer's steps on one disk. */
    function slotsAfter(steps: number): string {
      const slots = Array.from({ length: 16 }, (_, slot): number => (slot < 3 ? 1 : 0));
      for (let step = 0; step < steps; step++) {
        const record = 1 + Math.floor(step / 2);
        slots[offsetOf(step % 2 === 0 ? record + 1 : record) / (4 * MiB)] = step % 2 === 0 ? 0 : byteOf(record);
      }
      return slots.join();
    }
    const writing = writeRecords();
    const backups: { id: string; first: number; last: number }[] = [];
    for (let round = 0; round < 3; round++)
      backups.push({ first: acknowledged, ...(await backUp(machine)), last: acknowledged + 1 });
    done.abort();
    await writing;

    for (const { id, first, last } of backups) {
      const found = (await restored(machine, id)).map((disk) =>
        Array.from({ length: 16 }, (_, slot) => disk[slot * 4 * MiB]).join(),
      );
      const moments = Array.from({ length: last - first + 1 }, (_, at) => 2 * (first + at)).flatMap((steps) =>
        [
          [0, 0],
          [1, 0],
          [2, 0],
          [2, 1],
        ].map((ahead) => ahead.map((more) => slotsAfter(steps + more))),
      );
      expect([last - first > 3, moments]).toEqual([true, expect.arrayContaining([found])]);
    }
    expect([await machine.ask("query-jobs"), fs.readdirSync(join(machine.folder, "machine-backups"))]).toEqual([[], []]);
  });

  it("reads no hole, then only changes, and each restores when retention has removed the others", async () => {
    const machine = await runningMachine();
    fs.writeFileSync(join(dirname(machine.fileOf("data")), "disk.tpm"), "state");
    const first = await backUp(machine);
    const atFirst = await readDisks(machine);
    await machine.write("root", "write -P 2 5M 1k");
    await machine.write("data", "write -z -u 8M 4M");
    await machine.write("data", "write -P 3 63M 1M");
    const second = await backUp(machine);
    const third = await backUp(machine);
    expect([first.readMiB, second.readMiB, third.readMiB]).toEqual([24, 5, 0]);
    await expectRestore(machine, first.id, atFirst);

    const policy = { ...defaultBackupPolicy, keep: { last: 1 }, verifyPercent: 100 };
    expect((await machine.run({ kind: "verify", upkeep: true }, { policy })).backups).toMatchObject([
      { id: third.id, machine: "pc.0" },
    ]);
    await expectRestore(machine, third.id);
    expect(fs.readFileSync(join(dirname(machine.fileOf("data", "copy")), "disk.tpm"), "utf8")).toBe("state");
    expect(fs.statSync(machine.fileOf("data", "copy")).blocks * 512).toBeLessThan(10 * MiB);
    expect(restic(machine, "dump", third.id, "/files/kernel")).toBe("a kernel");
  });

  it("reads only the changes of a qcow2 disk after a restart and while it is off, and all after a crash", async () => {
    const machine = await runningMachine();
    await backUp(machine);
    await machine.write("root", "write -P 2 0 1k");
    await machine.stop("SIGTERM");
    await machine.start();
    await machine.write("root", "write -P 3 20M 1M");
    const restarted = await backUp(machine);
    await expectRestore(machine, restarted.id);
    await machine.write("root", "write -P 4 30M 2M");
    await machine.stop("SIGTERM");
    const off = await backUp(machine);
    await expectRestore(machine, off.id);

    await machine.start();
    await machine.write("root", "write -f -P 5 40M 1M");
    await machine.stop("SIGKILL");
    await machine.start();
    const crashed = await backUp(machine);
    await expectRestore(machine, crashed.id);
    // The raw disk's 12 MiB are read each time.
    expect([restarted.readMiB, off.readMiB, crashed.readMiB]).toEqual([12 + 5, 12 + 2, 12 + 16]);

    await machine.stop("SIGTERM");
    await machine.start();
    await machine.stop("SIGKILL");
    await growImage(machine.fileOf("root"), 2 * sizeBytes);
  });

  it("holds no guest whose max_pause is 0, and leaves a replica's bitmap alone", async () => {
    const machine = await runningMachine();
    const tracked = new TrackedDisk({ runFolder: machine.runFolder, drive: "root" }, MiB);
    await tracked.track(await tracked.inspect(), "replica");
    const { backup, capture } = await machine.run({ kind: "backup" }, { policy: { ...defaultBackupPolicy, maxPauseMs: 0 } });
    expect(capture).toEqual({ consistency: "crash", why: "max_pause allows no freeze", pauseMs: 0 });
    await expectRestore(machine, backup?.id ?? "");
    expect([...(await tracked.inspect()).changedBytes.keys()]).toEqual(["replica"]);
  });

  it("is read from its drivers' snapshots if the engine is not QEMU, and leaves none", async () => {
    const machine = await runningMachine();
    const { task } = machine.instance()!;
    await machine.stop("SIGTERM");
    const engine = spawn("sleep", ["600"], { detached: true });
    onTestFinished(() => void engine.kill("SIGKILL"));
    const template = { ...task.template, vm: { ...task.template.vm!, engine: "firecracker" } } as const;
    const setting = { ...machine.withoutMachine, instance: () => ({ task: { ...task, template }, pid: engine.pid }) };
    const { backup, capture } = await startJob(setting, { kind: "backup" }, machine.orderOf()).outcome;
    expect([capture?.consistency, await machine.driver.listSnapshots("pc.0.data")]).toEqual(["crash", []]);
    await expectRestore(machine, backup?.id ?? "");
  });

  it("loses no change by a backup that fails, or whose agent dies", async () => {
    const machine = await runningMachine();
    await backUp(machine);
    await machine.write("root", "write -P 2 20M 1M");
    wrapRestic(machine, `if [ $1 = backup ] && mkdir ${machine.folder}/failed 2>/dev/null; then exit 1; fi`);
    expect((await machine.run({ kind: "backup" })).fault).toContain("restic backup failed");
    await machine.write("data", "write -P 3 30M 1M");

    const parent = /moment=(\w+)/.exec(restic(machine, "snapshots", "--json"))?.[1];
    const drives = [{ name: "root", drive: "root" }];
    const left = await FrozenDisks.prepare(machine.runFolder, drives, machine.folder, { since: parent, until: "0".repeat(16) });
    await left.freeze().then(() => left.export());
    await machine.write("root", "write -P 4 40M 1M");
    const { backup, readBytes } = await startJob(
      { ...machine.withoutMachine, instance: machine.instance, isResumed: true },
      { kind: "backup" },
      machine.orderOf(),
    ).outcome;
    expect(readBytes).toBe(3 * MiB);
    await expectRestore(machine, backup?.id ?? "");
  });

  it("is made again without a parent if restic has read a placeholder", async () => {
    const machine = await runningMachine();
    await backUp(machine);
    wrapRestic(machine, `case "$*" in *--parent*) find disks -name '00000004-*' -exec touch {} +; esac`);
    const second = await backUp(machine);
    expect([second.readMiB, countSnapshots(machine)]).toEqual([24, 2]);
    await expectRestore(machine, second.id);
  });

  it("is stored in parts where room is short, and leaves one snapshot", async () => {
    const machine = await runningMachine();
    const { bytesMax } = staging;
    onTestFinished(() => void (staging.bytesMax = bytesMax));
    staging.bytesMax = 8 * MiB;
    wrapRestic(machine, `[ $1 != backup ] || du -sm . | cut -f1 >>${machine.folder}/staged`);
    await backUp(machine);
    for (const name of diskNames) await machine.write(name, "write -P 2 6M 10M");
    const { id } = await backUp(machine);
    const staged = fs.readFileSync(join(machine.folder, "staged"), "utf8").trim().split("\n").map(Number);
    expect([staged.length, Math.max(...staged), countSnapshots(machine)]).toEqual([8, 9, 2]);
    await expectRestore(machine, id);
  });

  it("is a backup of each disk, and of no other tenant", async () => {
    const machine = await runningMachine();
    await machine.write("data", "write -P 9 0 1k");
    const { id } = await backUp(machine);
    const alone = machine.withoutMachine;
    const task = { kind: "restore", from: "pc.0.data", backup: id } as const;
    expect(await startJob(alone, task, { volume: "copy.0.data", machine: true }).outcome).toEqual({});
    expect(contentOf(machine, "data", "copy").equals((await readDisks(machine))[1]!)).toBe(true);
    const list = (from: string, tenant: string | null) => startJob(alone, { kind: "list", from }, { tenant }).outcome;
    expect(await list("pc.0.data", null)).toMatchObject({ backups: [{ id }], others: ["pc.0.root"] });
    expect(await list(allDisksOf("other.0"), null)).toEqual({ backups: [], others: [allDisksOf("pc.0")] });
    expect(await list("pc.0.data", "acme")).toEqual({ backups: [], others: [] });
  });

  it("can be restored with restic and dd alone, as the manual says", async () => {
    const machine = await runningMachine();
    await backUp(machine);
    await machine.write("root", "write -P 7 41M 1k");
    const { id } = await backUp(machine);
    const manual = fs.readFileSync(
      join(import.meta.dirname, "../../../../../../../docs/guides/storage/volume-restore.md"),
      "utf8",
    );
    const script =
      /restic restore ID --target backup\ntruncate[^`]*/
        .exec(manual)?.[0]
        .replace("ID", id)
        .replace("BYTES", String(sizeBytes)) ?? "false";
    const repository = { RESTIC_REPOSITORY: "repository", RESTIC_PASSWORD: "password", RESTIC_CACHE_DIR: "cache" };
    execFileSync("sh", ["-ec", script], { cwd: machine.folder, env: { ...process.env, ...repository }, stdio: "pipe" });
    expect((await readDisks(machine))[0]?.equals(fs.readFileSync(join(machine.folder, "root.raw")))).toBe(true);
  });

  it("changes no disk if the last one is damaged", async () => {
    const machine = await runningMachine();
    const { id } = await backUp(machine);
    const before = await restored(machine, id);
    await machine.write("root", "write -P 2 0 1k");
    await machine.write("data", "write -P 2 0 1k");
    wrapRestic(machine, `[ $1 != backup ] || for file in disks/data/*/00000000-*; do printf x 1<>$file; done`);
    expect((await machine.restore((await backUp(machine)).id)).fault).toContain("the disk data is damaged: the chunk at byte 0");
    expect(diskNames.map((name, at) => before[at]?.equals(contentOf(machine, name, "copy")))).toEqual([true, true]);
  });
});
