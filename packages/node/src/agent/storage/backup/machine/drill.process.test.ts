/** Drills with the real restic and QEMU. The guest is one sector, which writes to its disk and prints dots. */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { defaultBackupPolicy, type BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { AgentFolder } from "../../../folder.ts";
import type { AgentDisk } from "../../../host.ts";
import { Launcher } from "../../../workloads/runtime/launcher.ts";
import { qemu } from "../../../workloads/runtime/vm/qemu-command.ts";
import { has } from "../../../workloads/runtime/vm/testing/guests.ts";
import { writes, writingDisk } from "../../../workloads/runtime/vm/testing/writing-guest.ts";
import type { JobPorts } from "../job-runner.ts";
import { VolumeJobs } from "../jobs.ts";
import { startJob } from "../testing/backup-story.ts";
import { MachineBench } from "../testing/machine-bench.ts";
import { makeScratch, scratchFolder } from "./scratch.ts";

const sizeBytes = 16 * MiB;
const soon = { timeout: 90_000, interval: 100 };
let machine: MachineBench;
let bootable = "";
let blank = "";

const definition = specOf(
  {},
  {
    kind: "vm",
    vm: { engine: "qemu", machine: "q35", balloon: false },
    resources: { cpuMillis: 1_000, memoryBytes: 32 * MiB, diskBytes: 0 },
    volumes: [
      { name: "root", path: "/", sizeBytes, driver: "qcow2" },
      { name: "data", path: "", sizeBytes, driver: "folder" },
    ],
    ports: [{ name: "web", protocol: "tcp", to: 80 }],
    mounts: [{ source: "/srv/office", path: "/office", readOnly: false }],
  },
);

const drill = (policy: Partial<BackupPolicy>, backup?: string) =>
  startJob(
    machine,
    { kind: "drill", ...(backup !== undefined && { backup }) },
    { ...machine.orderOf(), definition, policy: { ...defaultBackupPolicy, ...policy } },
  );
const leftovers = (): readonly string[] => fs.readdirSync(join(machine.folder, scratchFolder));
const launcherOf = (): Launcher => new Launcher(machine.folder);

/** The drill's QEMU, which is the child of `timeout`. */
function findQemu(): number {
  const [id = "none"] = leftovers();
  const parent = launcherOf().locate({ id, folder: join(machine.folder, scratchFolder, id) }).pid ?? -1;
  return Number(spawnSync("pgrep", ["-P", `${parent}`, "qemu"], { encoding: "utf8" }).stdout);
}

describe.skipIf(!has("restic") || !has(qemu) || !has("qemu-nbd"))("a drill", { timeout: 150_000 }, () => {
  beforeAll(async () => {
    machine = await MachineBench.open(sizeBytes);
    blank = (await machine.run({ kind: "backup" })).backup?.id ?? "";
    const raw = join(machine.folder, "guest.raw");
    fs.writeFileSync(raw, writingDisk());
    execFileSync("qemu-img", ["convert", "-n", "-f", "raw", "-O", "qcow2", raw, machine.fileOf("root")]);
    bootable = (await machine.run({ kind: "backup" })).backup?.id ?? "";
  }, 150_000);
  afterAll(() => machine.dispose());

  it("boots the newest backup, and leaves the machine's disk as it is although the guest writes", async () => {
    const before = fs.readFileSync(machine.fileOf("root"));
    const outcome = await drill({ drillConsole: ".".repeat(writes), drillTimeoutMs: 90_000 }).outcome;
    expect(outcome).toEqual({ drill: { backup: bootable, bootMs: expect.any(Number) as number } });
    expect([fs.readFileSync(machine.fileOf("root")).equals(before), leftovers()]).toEqual([true, []]);
  });

  it("fails for a backup that does not boot", async () => {
    expect(await drill({ drillConsole: "...", drillTimeoutMs: 3_000 }, blank).outcome).toEqual({
      drill: { backup: blank },
      fault: "after 3 s the console does not show the text of drill_console",
    });
    expect(leftovers()).toEqual([]);
  });

  it("has neither the node's network, nor ports, shared folders or root's rights, and ends when it is cancelled", async () => {
    const { outcome, runner } = drill({});
    await expect.poll(findQemu, soon).toBeGreaterThan(0);
    const pid = findQemu();
    await expect.poll(() => fs.readFileSync(`/proc/${pid}/status`, "utf8"), soon).not.toMatch(/^Uid:\s+0\s/m);
    const command = fs.readFileSync(`/proc/${pid}/cmdline`, "utf8");
    expect(command).toContain("restrict=on");
    expect(command).not.toMatch(/hostfwd|vhost-user|aether-volumes/);
    if (spawnSync("unshare", ["--net", "true"]).status === 0)
      expect(fs.readlinkSync(`/proc/${pid}/ns/net`)).not.toBe(fs.readlinkSync("/proc/self/ns/net"));
    runner.obey(undefined, { generation: 1, index: 6 });
    expect([(await outcome).fault, leftovers()]).toEqual(["it was cancelled", []]);
    await expect.poll(() => fs.existsSync(`/proc/${pid}/ns/net`), soon).toBe(false);
  });

  it("that a killed agent has left is ended by the next agent", async () => {
    const scratch = await makeScratch(machine.folder, "drill.pc.0.root.0123abcd");
    await launcherOf().start(scratch, { command: ["/bin/sleep", "600"], environment: {}, cwd: scratch.folder, limits: null });
    const { pid } = launcherOf().locate(scratch);
    expect(fs.existsSync(`/proc/${pid}/ns/net`)).toBe(true);
    await VolumeJobs.open({ folder: new AgentFolder(machine.folder, {} as AgentDisk) } as JobPorts);
    expect([fs.existsSync(`/proc/${pid}/ns/net`), leftovers()]).toEqual([false, []]);
  });
});
