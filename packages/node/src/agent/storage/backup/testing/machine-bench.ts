/**
 * A machine with a qcow2 disk and a raw one, in the real QEMU, with an agent's data folder and a repository. No guest boots: the monitor's
 * `qemu-io` writes through the drives, as a guest would. Benchmarks use it too, so it uses no test runner.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { makeRunFolder } from "../../../workloads/runtime/launcher.ts";
import type { DiskDriver, Task } from "../../../workloads/runtime/runtime.ts";
import { dataDirOf, disposeTask, taskOf } from "../../../workloads/runtime/testing/task.ts";
import { admitEngine, findEngineUser } from "../../../workloads/runtime/vm/engine-user.ts";
import { withMonitor } from "../../../workloads/runtime/vm/monitor.ts";
import { bareOptions, qemu } from "../../../workloads/runtime/vm/qemu-command.ts";
import { userOptions, withUser } from "../../../workloads/runtime/vm/qemu-user.ts";
import { folderDriver } from "../../drivers/folder.ts";
import { Qcow2Driver } from "../../drivers/qcow2.ts";
import { startJob, type Instance, type JobSetting } from "./backup-story.ts";
import { makeQuickRepository } from "./quick-repository.ts";

export const diskNames = ["root", "data"] as const;
export type DiskName = (typeof diskNames)[number];

const formats = { root: "qcow2", data: "raw" } as const;
const driverNames = { root: "qcow2", data: "folder" } as const;
const drives = { root: "root", data: "volume0" };

export class MachineBench implements JobSetting {
  readonly folder: string;
  readonly driver: DiskDriver;
  readonly drivers: Readonly<Record<string, DiskDriver>>;
  readonly #sizeBytes: number;
  #task: Task;
  #running: (Instance & { readonly exited: Promise<unknown> }) | undefined;

  static async open(sizeBytes: number): Promise<MachineBench> {
    const bench = new MachineBench(sizeBytes);
    const root = await bench.driver.attach("pc.0.root", sizeBytes, "folder");
    const data = await bench.driver.attach("pc.0.data", sizeBytes, "folder");
    bench.#task = { ...bench.#task, volumes: { root, data } };
    for (const name of diskNames)
      execFileSync("qemu-img", ["create", "-q", "-f", formats[name], bench.fileOf(name), `${sizeBytes}`]);
    return bench;
  }

  private constructor(sizeBytes: number) {
    const volumes = diskNames.map((name) => ({ name, path: name === "root" ? "/" : "", sizeBytes, driver: driverNames[name] }));
    const vm = { engine: "qemu", machine: "q35", kernel: { digest: "kernel", name: "vmlinuz" }, balloon: false } as const;
    this.#task = taskOf({ kind: "vm", vm, volumes }, { workload: "pc" });
    this.#sizeBytes = sizeBytes;
    this.folder = dataDirOf(this.#task);
    this.driver = folderDriver(this.folder);
    this.drivers = { qcow2: new Qcow2Driver(this.driver) };
    mkdirSync(join(this.folder, "aether-volumes"));
    writeFileSync(join(this.folder, "kernel"), "a kernel");
    makeQuickRepository(join(this.folder, "repository"), "password");
  }

  instance = (): Instance | undefined => this.#running;
  fileOf = (name: DiskName, workload = "pc"): string =>
    join(this.#task.volumes[name]?.path.replace(/pc(\.0\.\w+)$/, `${workload}$1`) ?? "", `disk.${formats[name]}`);

  /** For a job on volumes that the machine does not have. */
  get withoutMachine(): JobSetting {
    return { folder: this.folder, driver: this.driver, drivers: this.drivers, instance: () => undefined };
  }

  get runFolder(): string {
    return makeRunFolder(this.#task);
  }

  async start(...options: readonly string[]): Promise<void> {
    const disks = diskNames.map((name) => [
      "-drive",
      `if=none,id=${drives[name]},format=${formats[name]},discard=unmap,file=${this.fileOf(name)}`,
    ]);
    const monitors = ["qmp", "guest"].map((socket) => ["-qmp", `unix:${socket},server=on,wait=off`]);
    const words = [...bareOptions, "-machine", "none", ...monitors.flat(), ...disks.flat(), ...options];
    const user = await findEngineUser(this.#task);
    await admitEngine(this.runFolder, user);
    const child = spawn(qemu, user === null ? words : withUser(words, await userOptions(user)), {
      cwd: this.runFolder,
      stdio: "ignore",
    });
    this.#running = { task: this.#task, pid: child.pid, exited: once(child, "exit") };
    while (!(await succeeds(this.ask("query-status")))) {
      if (child.exitCode !== null) throw new Error("QEMU has not started");
      await sleep(20);
    }
  }

  /** QEMU closes its images at SIGTERM. SIGKILL is a crash. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    if (running?.pid === undefined) return;
    process.kill(running.pid, signal);
    await running.exited;
  }

  ask = <T>(command: string, parameters = {}): Promise<T> =>
    withMonitor(this.runFolder, "guest", AbortSignal.timeout(600_000), (monitor) => monitor.ask<T>(command, parameters));

  /** A command of qemu-io, such as `write -P 7 4M 512`. */
  async write(name: DiskName, command: string): Promise<void> {
    const line = `qemu-io ${drives[name]} "${command.replace(/^\w+/, "$& -q")}"`;
    const answer = await this.ask<string>("human-monitor-command", { "command-line": line });
    if (answer !== "") throw new Error(answer);
  }

  /** The order of a job on both disks of this workload. */
  orderOf(workload = "pc"): Partial<JobOrder> {
    const disks = diskNames.map((name) => ({
      volume: `${workload}.0.${name}`,
      driver: driverNames[name],
      sizeBytes: this.#sizeBytes,
    }));
    const vm = { instance: `${workload}.0`, revision: 1, disks: disks.map(({ volume }) => volume), names: diskNames };
    const policy = { ...defaultBackupPolicy, maxPauseMs: 60_000 };
    return { ...disks[0], disks, vm, policy, machine: true, definition: specOf({}, this.#task.template) };
  }

  run = (task: JobTask, changes: Partial<JobOrder> = {}): Promise<Outcome> =>
    startJob(this, task, { ...this.orderOf(), ...changes }).outcome;

  /** Into the volumes of the workload `copy`. */
  restore = (backup = ""): Promise<Outcome> =>
    startJob(this.withoutMachine, { kind: "restore", from: allDisksOf("pc.0"), backup }, this.orderOf("copy")).outcome;

  async dispose(): Promise<void> {
    await this.stop("SIGKILL");
    await disposeTask(this.#task);
  }
}
