/**
 * The cgroup that Docker makes a task's container in. It is the agent's, and outlives the container: the launcher and the deadman kill it
 * without asking the daemon, and it counts use and OOM kills. With the cgroup driver systemd, Docker takes only a slice.
 */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import {
  cgroupMount,
  confine,
  killAll,
  pidsIn,
  sawOom,
  setCpuWeight,
  setSharedProperties,
  unseal,
  writeSetting,
} from "../../cgroups.ts";
import type { Task } from "../../runtime.ts";
import { runTool } from "../../tool.ts";
import { precedenceOf } from "../../contention.ts";

const systemctl = (...words: readonly string[]) => runTool("systemctl", words, { timeout: 120_000 });

/** A dash in a slice's name is a level (systemd.slice(5)). */
function slicePath(dataDir: string, { id }: Task): string {
  const shared = `system-aether_${hash("sha256", dataDir).slice(0, 12)}`;
  return join(cgroupMount, "system.slice", `${shared}.slice`, `${shared}-${id.replaceAll(/[^\w.]/g, "_")}.slice`);
}

/** Resolves with its path, and with the value for Docker's `CgroupParent`. */
export async function makeCgroup(
  dataDir: string,
  task: Task,
  driver: string,
): Promise<{ readonly path: string; readonly parent: string }> {
  const isSlice = driver === "systemd";
  const [path = ""] = isSlice ? [slicePath(dataDir, task)] : confine(dataDir, `${task.id}.container`, null).cgroups;
  const { cpuWeight } = precedenceOf(task.template);
  if (isSlice) {
    await systemctl(...setSharedProperties(basename(dirname(path))));
    await systemctl("start", basename(path));
    // systemd would overwrite a weight that it does not know of.
    await systemctl("set-property", "--runtime", basename(path), `CPUWeight=${cpuWeight}`);
  } else setCpuWeight([path], cpuWeight);
  if (!existsSync(join(path, "cgroup.events")))
    throw new Error("the agent cannot make a cgroup for the container; run it as root");
  unseal(path);
  return { path, parent: isSlice ? basename(path) : `/${relative(cgroupMount, path)}` };
}

/** The launcher removes any other cgroup. */
export async function removeSlice(dataDir: string, task: Task): Promise<void> {
  if (existsSync(slicePath(dataDir, task))) await systemctl("stop", basename(slicePath(dataDir, task)));
}

/** The process that is number 1 in a namespace just below the node's. */
export const findFirstProcess = (cgroup: string): number | null =>
  pidsIn(cgroup).find((pid) => /^NSpid:\t\d+\t1$/m.test(textIn(`/proc/${pid}/status`))) ?? null;

/** The cgroup is new for each start, so CPU time in it is the container's. */
export const hasEmptied = (cgroup: string): boolean =>
  /^usage_usec [1-9]/.test(textIn(join(cgroup, "cpu.stat"))) && pidsIn(cgroup).length === 0;

/** Docker has no option for this. Without it the kernel would kill one process, and leave the rest of the container running. */
export function endWholeAtOom(cgroup: string): void {
  const own = namesIn(cgroup, /^(?:docker-)?[0-9a-f]{64}/).map((name) => join(cgroup, name));
  const unset = own.filter((path) => textIn(join(path, "memory.oom.group")).startsWith("0"));
  for (const path of unset) writeSetting(path, "memory.oom.group", 1);
  if (unset.some(sawOom)) killAll(cgroup);
}
