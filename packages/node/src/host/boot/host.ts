/** The host that the installer and the agent change: its programs, partitions and mounts. Tests put files in its place. */
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { listFolder } from "@aether/system/internal/durable-file";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { waitUntil } from "@aether/system/internal/wait";
import type { Partition } from "../hardware/gpt.ts";

export interface Volume {
  /** The kernel's name of the disk, such as `sda`. */
  readonly disk: string;
  /** Number 0 is the whole disk. */
  readonly partition: Partition;
}

export interface Host {
  /** The folder that holds `sys`, `proc`, `dev` and `etc`. */
  readonly root: string;
  /** Resolves with the program's output. Rejects with the end of its stderr unless it exits with 0. */
  run(command: readonly string[], input?: string): Promise<string>;
  /** `work` gets the path of the partition's device. */
  withDevice<T>(volume: Volume, work: (path: string) => Promise<T>): Promise<T>;
  /** `work` gets the folder. When this returns, everything is on the disk. */
  mounted<T>(volume: Volume, type: "vfat" | "ext4", mode: "ro" | "rw", work: (folder: string) => Promise<T>): Promise<T>;
}

const programMs = 2 * 3_600_000;

export const runProgram: Host["run"] = async ([program = "", ...args], input = "") => {
  const { error, stdout, stderr } = await runToEnd(program, args, { timeout: programMs, maxBuffer: 64 << 20 }, (stdin) =>
    // A program may end without reading.
    stdin.on("error", () => undefined).end(input),
  );
  if (error === null) return stdout;
  const why = error.code === "ENOENT" ? "it is not installed" : stderr.trim().slice(-300) || `exit ${error.code ?? error.signal}`;
  throw new Error(`${program} failed: ${why}`);
};

/** The machine that this process runs on. */
export const thisHost: Host = {
  root: "/",
  run: runProgram,
  async withDevice({ disk, partition }, work) {
    if (/^sr\d/.test(disk)) return withLoop(disk, partition, work);
    if (partition.number === 0) return work(`/dev/${disk}`);
    const path = `/dev/${disk}${/\d$/.test(disk) ? "p" : ""}${partition.number}`;
    await waitUntil(() => existsSync(path), 10_000);
    return work(path);
  },
  mounted: (volume, type, mode, work) =>
    thisHost.withDevice(volume, async (device) => {
      await mkdir("/run", { recursive: true });
      const folder = await mkdtemp(`/run/aether-mount-${process.pid}-`);
      try {
        await runProgram(["mount", "-t", type, "-o", type === "vfat" ? `${mode},umask=077` : mode, device, folder]);
        try {
          return await work(folder);
        } finally {
          // Unmounting does not write back a file system that is also mounted elsewhere.
          if (mode === "rw") await runProgram(["sync", "-f", folder]);
          await unmount(runProgram, folder);
        }
      } finally {
        await rmdir(folder).catch(() => undefined);
      }
    }),
};

/**
 * A mount is busy for a moment while another program looks at it, or a child that was forked meanwhile still has one of its files. It is not
 * detached lazily: the next step may repair or format the partition.
 */
export async function unmount(run: Host["run"], folder: string): Promise<void> {
  if (await waitUntil(() => succeeds(run(["umount", folder])), 10_000, { everyMs: 200 })) return;
  // The last attempt tells why it fails.
  await run(["umount", folder]);
}

/**
 * Call it before this process mounts anything. What a process has left mounted read-only cannot be mounted writable, nor the other way round.
 * An agent keeps its pid when it becomes another release.
 */
export async function unmountLeftovers({ root, run }: Pick<Host, "root" | "run">): Promise<void> {
  for (const name of await listFolder(join(root, "run"))) {
    const pid = /^aether-mount-(\d+)-/.exec(name)?.[1];
    if (pid === undefined || (Number(pid) !== process.pid && existsSync(join(root, "proc", pid)))) continue;
    // It may have ended before the mount, or after the unmounting.
    await run(["umount", join(root, "run", name)]).catch(() => undefined);
    await rmdir(join(root, "run", name)).catch(() => undefined);
  }
}

/** The kernel shows no partitions of a CD. */
async function withLoop<T>(disk: string, { start }: Partition, work: (path: string) => Promise<T>): Promise<T> {
  const loop = (await runProgram(["losetup", "-f"])).trim();
  await runProgram(["losetup", "-r", "-o", String(start), loop, `/dev/${disk}`]);
  try {
    return await work(loop);
  } finally {
    await runProgram(["losetup", "-d", loop]);
  }
}
