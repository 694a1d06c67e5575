/** Buses, CPU models, growing and full disks under a real QEMU. The guest is one sector, which writes to its disk through the BIOS. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { machineNeeds } from "@aether/core/internal/workloads/placement/machine-record";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished } from "vitest";
import { Launcher, runPath } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { assignmentOf, dataDirOf, disposeTask, taskOf } from "../testing/task.ts";
import { cpuOption } from "./cpu-model.ts";
import { incomingOptions } from "./incoming.ts";
import { lackOfMachine, readMachine } from "./machine-record.ts";
import { listDrives, withMonitor, type Monitor } from "./monitor.ts";
import { bareOptions, qemu } from "./qemu-command.ts";
import { furtherNicOptions } from "./qemu-devices.ts";
import { qemuRuntime } from "./qemu.ts";
import { boot, exitOf, file, has, logOf } from "./testing/guests.ts";
import { writingDisk, writes } from "./testing/writing-guest.ts";

const patience = { timeout: 100_000, interval: 100 };
const canMount =
  process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "none", "/mnt"]).status === 0;

interface Hardware extends Partial<NonNullable<Template["vm"]>> {
  readonly disks?: number;
  readonly driver?: "folder" | "qcow2";
  /** Of a file system of their own for the disks. */
  readonly storageSize?: string;
}

async function start({ disks = 1, driver = "folder", storageSize, ...devices }: Hardware) {
  const folder = mkdtempSync(join(tmpdir(), "aether-devices-"));
  const storage = join(folder, "storage");
  writeFileSync(join(folder, "image"), writingDisk());
  mkdirSync(storage);
  if (storageSize !== undefined) execFileSync("mount", ["-t", "tmpfs", "-o", `size=${storageSize}`, "none", storage]);
  const entries = Array.from({ length: disks }, (_, at) => ({
    name: `disk${at}`,
    path: at === 0 ? "/" : "",
    sizeBytes: 16 * MiB,
    driver,
  }));
  for (const { name } of entries) mkdirSync(join(storage, name));
  const vm = { engine: "qemu", machine: "q35", balloon: true, ...devices } as const;
  const resources = { cpuMillis: 1_000, memoryBytes: 32 * MiB, diskBytes: 0 };
  const task = taskOf(
    { kind: "vm", command: [], ports: [], resources, vm, image: file("image"), volumes: entries },
    {
      artifacts: { image: join(folder, "image") },
      volumes: Object.fromEntries(entries.map(({ name }) => [name, { type: "folder", path: join(storage, name) }])),
    },
  );
  onTestFinished(async () => {
    await disposeTask(task);
    if (storageSize !== undefined) execFileSync("umount", ["--lazy", storage]);
    rmSync(folder, { recursive: true });
  });
  const runtime = qemuRuntime(dataDirOf(task), new Launcher(dataDirOf(task)));
  await boot(runtime, task);
  const ask = <T>(work: (monitor: Monitor) => Promise<T>) => withMonitor(runPath(task), "qmp", AbortSignal.timeout(60_000), work);
  return { runtime, task, storage, ask };
}

/** A QEMU without a guest answers one command of its human monitor. */
function askBareQemu(options: readonly string[], command: string, wrapper: readonly string[] = []) {
  const [program, ...words] = [...wrapper, qemu, ...bareOptions, "-accel", "tcg", "-S", "-monitor", "stdio", ...options];
  return spawnSync(program!, words, { input: `${command}\nquit\n`, encoding: "utf8" });
}

describe.skipIf(!has(qemu) || !has("qemu-img"))("a machine", { timeout: 150_000 }, () => {
  it.for([
    ["virtio", { driver: "qcow2" }],
    ["scsi", { diskBus: "scsi" }],
    ["sata", { diskBus: "sata", cdrom: file("image"), display: true }],
  ] as const)("boots with 16 disks on %s, which grow while it runs", async ([, hardware]) => {
    const { runtime, task, ask } = await start({ ...hardware, disks: 16 });
    await expect.poll(() => logOf(task), patience).toContain("....");
    const volumes = task.template.volumes.map((entry, at) => ({ ...entry, sizeBytes: (at % 15 === 0 ? 64 : 16) * MiB }));
    await runtime.growDisks({ ...task, template: { ...task.template, volumes } }, async () => undefined);
    const drives = (await ask(listDrives)).filter(({ isWritable }) => isWritable);
    expect(drives.map(({ bytes }) => bytes)).toEqual(volumes.map(({ sizeBytes }) => sizeBytes));
  });

  it.skipIf(!canMount).for(["folder", "qcow2"] as const)("stands still on a full %s disk, and loses no write", async (driver) => {
    const { runtime, task, storage } = await start({ driver, storageSize: "1M" });
    await expect.poll(() => runtime.isPaused(task), patience).toBe(true);
    expect(await runtime.retryFullDisks(task)).toEqual(["its volume disk0"]);
    execFileSync("mount", ["-o", "remount,size=32M", storage]);
    expect(await runtime.retryFullDisks(task)).toEqual([]);
    await expect.poll(() => /[.E]*$/.exec(logOf(task).trimEnd())?.[0], patience).toBe(".".repeat(writes));
  });

  it("that ignores the power button is killed after its grace, and its monitor then says that QEMU has ended", async () => {
    const { runtime, task, ask } = await start({});
    await runtime.stop(task, 100);
    expect(await exitOf(runtime, task)).toMatchObject({ signal: "SIGKILL", oom: false });
    await expect(ask(listDrives)).rejects.toThrow("QEMU has ended");
  });

  it("with a named CPU model needs only that model's flags of a target, and physical addresses as wide as its own", async () => {
    const { task, ask } = await start({ cpuModel: "x86-64-v2" });
    const record = await ask(readMachine);
    expect(record.cpuFlags).toContain("sse4.2");
    expect(record.cpuFlags).not.toContain("aes");
    const lackOf = (need: string) => lackOfMachine(dataDirOf(task), ...(need.split(":") as [string, string]));
    const lackFor = (addressBits: number) => lackOf(machineNeeds({ ...record, addressBits })[1]!);
    expect(await lackFor(record.addressBits!)).toBeNull();
    expect(await lackFor(64)).toMatch(/physical addresses of \d\d bits, and the machine's of 64/);
    for (const model of ["x86-64-v2-AES", "Nehalem"]) expect(await lackOf(`machine-model:${model}`)).toBeNull();
    expect(await lackOf("machine-model:Pentium9")).toContain("does not know the CPU model Pentium9");
    // The options for KVM are at least known to this QEMU.
    expect(askBareQemu(["-cpu", cpuOption(task, true)], "").stderr).toBe("");
    const target = await incomingOptions(dataDirOf(task), ["-cpu", cpuOption(task, false)], { ...record, addressBits: 39 });
    expect(askBareQemu(target, "qom-get /machine/unattached/device[0] phys-bits").stdout).toMatch(/^39\r?$/m);
  });

  it.skipIf(!canMount)("has its further NICs in the order of the file, beside all SATA controllers", () => {
    const vm = {
      engine: "qemu",
      machine: "q35",
      balloon: false,
      nics: [{ network: "a" }, { network: "b", model: "e1000e" }],
    } as const;
    const furtherNics = [1, 2].map((number) => ({ network: "a", mac: `02:00:00:00:00:0${number}`, subnet: "" }));
    const task: Task = {
      ...assignmentOf({ vm }),
      id: "a",
      folder: "/a",
      host: "",
      ports: {},
      artifacts: {},
      volumes: {},
      furtherNics,
    };
    const sata = ["0x1f.2", "0x1f.5"].flatMap((address) => ["-device", `ich9-ahci,addr=${address}`]);
    const words = ["-machine", "q35,sata=off", ...sata, ...furtherNicOptions(task, ["tap0", "tap1"])];
    const { stdout, stderr } = askBareQemu(words, "info network", ["unshare", "--net"]);
    expect(stderr + stdout).toMatch(/virtio-net-pci,macaddr=02:00:00:00:00:01.*tap0.*e1000e,macaddr=02:00:00:00:00:02.*tap1/s);
  });
});
