/** The watchdogs of a trial boot: softdog, which nobody feeds, and, from Aether's initramfs, hardware ones with a feeder each. */
import { existsSync, readFileSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { errnoOf, listFolder, readIfThere } from "@aether/system/internal/durable-file";
import { waitUntil } from "@aether/system/internal/wait";
import { trialWatchdogsFolder } from "./generations.ts";

/** On the kernel's command line of a trial that starts softdog by the module's parameters, as one of NixOS does. */
export const softdogParameter = "aether.softdog";
const softdogStopped = "run/aether-softdog-stopped";

function hasSoftdogByParameter(root: string): boolean {
  const file = join(root, "proc/cmdline");
  if (!existsSync(file) || existsSync(join(root, softdogStopped))) return false;
  return readFileSync(file, "utf8").split(/\s/).includes(softdogParameter);
}

export const isOnTrial = (root: string): boolean => existsSync(join(root, trialWatchdogsFolder)) || hasSoftdogByParameter(root);

/** By name, such as watchdog0, with the feeder's pid; 0 where there is none. */
export async function trialWatchdogs(root: string): Promise<ReadonlyMap<string, number>> {
  const folder = join(root, trialWatchdogsFolder);
  const pidOf = async (name: string) => [name, Number(await readIfThere(join(folder, name)))] as const;
  const found = new Map(await Promise.all((await listFolder(folder)).map(pidOf)));
  const devices = join(root, "sys/class/watchdog");
  for (const name of hasSoftdogByParameter(root) ? await listFolder(devices) : [])
    if ((await readIfThere(join(devices, name, "identity")))?.trim() === "Software Watchdog") found.set(name, 0);
  return found;
}

/** Stops the hardware watchdogs, so that the deadman can have one. softdog still ends the trial. */
export async function releaseHardwareWatchdogs(root: string): Promise<void> {
  for (const [name, pid] of await trialWatchdogs(root)) {
    if (pid === 0) continue;
    // A pid may have been given out again. A process that has ended has no command line.
    const feeds = async () => (await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")).endsWith(`/dev/${name}\0`);
    // At this signal busybox's `watchdog` disarms the device.
    if (await feeds()) process.kill(pid, "SIGTERM");
    if (!(await waitUntil(async () => !(await feeds()), 10_000)))
      throw new Error(`process ${pid} does not let go of /dev/${name}`);
    await rm(join(root, trialWatchdogsFolder, name), { force: true });
  }
}

/** Ends the trial's claim on all of them. */
export async function stopTrialWatchdogs(root: string): Promise<void> {
  for (const [name, pid] of await trialWatchdogs(root)) {
    // "V" lets closing disarm it (the kernel's watchdog-api.rst). Without O_CREAT, since the device may be gone. It is
    // busy if a program of the system has opened it, which then feeds it.
    if (pid === 0)
      await writeFile(join(root, "dev", name), "V", { flag: "r+" }).catch((error: unknown) => {
        if (errnoOf(error) !== "ENOENT" && errnoOf(error) !== "EBUSY") throw error;
      });
  }
  if (hasSoftdogByParameter(root)) await writeFile(join(root, softdogStopped), "");
  await releaseHardwareWatchdogs(root);
  await rm(join(root, trialWatchdogsFolder), { recursive: true, force: true });
}
