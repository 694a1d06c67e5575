/**
 * The part `vmbackup`: the agent's job that backs up a running machine, on a small and a large disk in turn, after the same changes. Each
 * 4 MiB of both disks begin with 64 KiB of data. So the large one has as many chunks as a full disk, and those are what a later backup pays for.
 */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MachineBench } from "@aether/node/internal/agent/storage/backup/testing/machine-bench";
import { report, type Stage } from "../stage.ts";
import type { DiskTimes, MachineBackupsData } from "./tables.ts";

const MiB = 2 ** 20;
const chunkMiB = 4;
const changedMiB = 100;

export async function measureMachineBackups(stage: Stage): Promise<MachineBackupsData> {
  const { quick, rounds } = stage.options;
  const sides: { machine: MachineBench; times: DiskTimes }[] = [];
  const machines: MachineBench[] = [];
  try {
    for (const diskGiB of [1, quick ? 5 : 50]) {
      report(`the first backup of ${diskGiB} GiB`);
      const machine = await MachineBench.open(diskGiB * 1024 * MiB);
      machines.push(machine);
      await fill(machine, diskGiB);
      sides.push({ machine, times: { diskGiB, firstMs: (await backUp(machine)).tookMs, laterMs: [], readBytes: [] } });
    }
    for (let round = 0; round < rounds; round++) {
      report(`round ${round + 1} of ${rounds}`);
      for (const { machine, times } of round % 2 === 0 ? sides : sides.toReversed()) {
        await change(machine, times.diskGiB, round);
        const { tookMs, readBytes } = await backUp(machine);
        times.laterMs.push(tookMs);
        times.readBytes.push(readBytes);
      }
    }
  } finally {
    for (const machine of machines) await machine.dispose();
  }
  const [small, large] = sides.map(({ times }) => times) as [DiskTimes, DiskTimes];
  return { changedMiB, small, large };
}

/** Also makes a repository as users have one, whose key takes restic half a second at each call. */
async function fill(machine: MachineBench, diskGiB: number): Promise<void> {
  const writes = Array.from(
    { length: (diskGiB * 1024) / chunkMiB },
    (_, at) => `write -q -P ${1 + (at % 255)} ${at * chunkMiB}M 64k`,
  );
  execFileSync("qemu-io", ["-f", "qcow2", "-t", "unsafe", machine.fileOf("root")], {
    input: writes.join("\n"),
    stdio: ["pipe", "ignore", "inherit"],
  });
  const repository = join(machine.folder, "repository");
  rmSync(repository, { recursive: true });
  execFileSync("restic", ["init", "-q", "-r", repository], { env: { ...process.env, RESTIC_PASSWORD: "password" } });
  await machine.start();
}

/** Random bytes, spread over the disk. QEMU reads them from a file, as a user of its own. */
async function change(machine: MachineBench, diskGiB: number, round: number): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "aether-changes-"));
  const count = changedMiB / chunkMiB;
  const strideMiB = chunkMiB * Math.floor((diskGiB * 1024) / chunkMiB / count);
  chmodSync(folder, 0o755);
  try {
    for (let at = 0; at < count; at++) {
      writeFileSync(join(folder, "bytes"), randomBytes(chunkMiB * MiB), { mode: 0o644 });
      await machine.write(
        "root",
        `write -f -s ${join(folder, "bytes")} ${at * strideMiB + (round % 10) * chunkMiB}M ${chunkMiB}M`,
      );
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function backUp(machine: MachineBench): Promise<{ tookMs: number; readBytes: number }> {
  const began = performance.now();
  const { fault, readBytes = 0 } = await machine.run({ kind: "backup" });
  if (fault !== undefined) throw new Error(fault);
  return { tookMs: performance.now() - began, readBytes };
}
