/** What differs for a machine that another node will send: its disks are empty, and QEMU waits, paused, with the source's hardware. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { MachineRecord } from "@aether/core/internal/workloads/placement/machine-record";
import { isReader, migratesInPlace } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import { dataDisks, prepareDisks, rootDisk } from "./disks.ts";
import { memoryMiB } from "./hardware.ts";
import { lackOfCpu, probeQemu } from "./machine-record.ts";
import type { Monitor } from "./monitor.ts";
import { seedFile } from "./seed.ts";
import { syncPaths } from "../host-files.ts";

type Entry = Task["template"]["volumes"][number];

/** A second monitor. A migration holds it for as long as it lasts, while `exec` and checks use the first. */
export const migrationMonitor = "migration";

/**
 * What every machine needs to be sent later. They follow its command, whose options they override.
 *
 * Under emulation, QEMU before 9.0 misses writes to memory whose size is a multiple of 256 KiB, and the guest arrives corrupted ("physmem: Fix
 * migration dirty bitmap coherency with TCG memory access"). 8 KiB more avoid that path. All versions get them, since both sizes must be equal.
 */
export const migrationOptions = (task: Task, hasKvm: boolean): string[] =>
  [
    ["-chardev", `socket,id=${migrationMonitor},path=${migrationMonitor},server=on,wait=off`],
    ["-mon", `chardev=${migrationMonitor},mode=control`],
    hasKvm || task.template.mounts.length > 0 ? [] : ["-m", `${1024 * memoryMiB(task) + 8}K`],
  ].flat();

/** QEMU's states of a guest that is on its way here, that has arrived, and that was sent. */
export const pausedStates = ["inmigrate", "paused", "postmigrate"];

/** Switches learn where its MAC addresses are now. QEMU announces them by itself at the target, but before the commit. */
export async function continueGuest(monitor: Monitor): Promise<void> {
  await monitor.ask("cont");
  await monitor.ask("announce-self", { initial: 50, max: 550, rounds: 5, step: 100 });
}

/** Both nodes open the same data, so a migration must neither make nor copy it. */
export const staysInPlace = (entry: Entry): boolean => migratesInPlace(entry.driver) || isReader(entry);

export async function prepareEmptyDisks(task: Task, machine: MachineRecord, signal: AbortSignal): Promise<void> {
  const { template, volumes } = task;
  const rootEntry = template.volumes.find(({ path }) => path === "/");
  const root = rootDisk(task);
  // An overlay on the image is empty anyway.
  if (rootEntry === undefined) await prepareDisks({ ...task, template: { ...template, volumes: [] } }, signal);
  const disks = [
    ...(rootEntry === undefined || root === null ? [] : [{ ...rootEntry, ...root, id: "root" }]),
    ...dataDisks(task).map((disk) => ({ ...disk, id: disk.drive })),
  ];
  for (const disk of disks) {
    if (staysInPlace(disk) || volumes[disk.name]?.type === "device") continue;
    await runTool("install", ["-m", "600", "/dev/null", disk.file]);
    const bytes = `${sizeOf(machine, disk.id)}`;
    await (disk.format === "raw"
      ? runTool("truncate", ["--size", bytes, "--", disk.file])
      : runTool("qemu-img", ["create", "-f", "qcow2", disk.file, bytes], { signal }));
    await syncPaths([disk.file, join(disk.file, "..")]);
  }
}

/** The guest may have the seed mounted, so it gets the source's bytes. QEMU reads the size when it starts. */
export const writeEmptySeed = (runFolder: string, machine: MachineRecord): Promise<void> =>
  writeFile(join(runFolder, seedFile), Buffer.alloc(sizeOf(machine, "seed")), { mode: 0o600 });

/** They follow `command`, whose options they override. Flags that the guest never had stay off, so that it can go back. */
export async function incomingOptions(dataDir: string, command: readonly string[], machine: MachineRecord): Promise<string[]> {
  const own = await probeQemu(dataDir);
  const lack = lackOfCpu(own, machine);
  if (lack !== null) throw new Error(lack);
  const off = own.cpuFlags.filter((flag) => !machine.cpuFlags.includes(flag)).map((flag) => `,${flag}=off`);
  // The guest has chosen its page tables and its devices' addresses for the width with which it has booted.
  const widthOption = machine.accelerator === "kvm" ? "host-phys-bits-limit" : "phys-bits";
  const width = machine.addressBits === undefined ? "" : `,${widthOption}=${machine.addressBits}`;
  const cpu = `${command[command.lastIndexOf("-cpu") + 1]}${off.join("")}${width}`;
  return ["-machine", `type=${machine.type}`, "-cpu", cpu, "-S", "-incoming", "defer"];
}

function sizeOf({ disks }: MachineRecord, id: string): number {
  const disk = disks.find((each) => each.id === id);
  if (disk === undefined) throw new Error(`the running machine has no disk ${id}`);
  return disk.bytes;
}
