/** The processes of an agent's tasks, found and killed from outside. It relies on no help from agent or shims: they may be dead or paused. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { killAll, pidsIn } from "./cgroups.ts";
import { containerName, pidFile } from "./container/podman.ts";
import { Launcher, readLaunch, leaderOf } from "./launcher.ts";
import { isAlive, processOf, sendSignal, type ProcessStat } from "./processes.ts";

const killMs = 30_000;

export const allProcesses = (): readonly ProcessStat[] =>
  namesIn("/proc", /^\d+$/)
    .flatMap((pid) => processOf(Number(pid)) ?? [])
    .filter(({ isZombie }) => !isZombie);

/** `unconfined` counts tasks without a cgroup, whose processes can hide. */
export function workIn(dataDir: string): { readonly processes: readonly ProcessStat[]; readonly unconfined: number } {
  const all = allProcesses();
  const tasks = tasksIn(dataDir);
  const unconfined = tasks.filter(({ cgroups }) => cgroups.length === 0);
  const marks = new Set(unconfined.flatMap(({ mark }) => (mark === "" ? [] : [`AETHER_MARK=${mark}`])));
  const isMarked = (pid: number): boolean => marks.size > 0 && wordsOf(pid, "environ").some((line) => marks.has(line));
  // Only a living leader shows that its session's number has not been recycled.
  const sessions = new Set(tasks.flatMap((task) => [task.shim, leaderOf(task)].filter(isAlive).map((leader) => leader?.pid)));
  const pids = new Set([
    ...all.filter(({ pid, session }) => sessions.has(session) || isMarked(pid)).map(({ pid }) => pid),
    ...tasks.flatMap(({ cgroups }) => cgroups.flatMap(pidsIn)),
    ...unconfined.flatMap(findContainerProcesses),
  ]);
  const children = Map.groupBy(all, ({ parent }) => parent);
  for (const pid of pids) for (const child of children.get(pid) ?? []) pids.add(child.pid);
  return { processes: [...pids].flatMap((pid) => processOf(pid) ?? []), unconfined: unconfined.length };
}

/** Leaves the tasks as a loss of power would. The caller must hold the data folder's lock. */
export async function cutWork(dataDir: string): Promise<void> {
  const tasks = tasksIn(dataDir);
  await killUntilNone(
    () => workIn(dataDir).processes,
    () => tasks.flatMap(({ cgroups }) => cgroups).forEach(killAll),
  );
  const launcher = new Launcher(dataDir);
  for (const task of tasks) await launcher.remove(task);
}

/** `find` is asked again, because a process may have forked meanwhile. */
export async function killUntilNone(find: () => readonly ProcessStat[], killGroups?: () => void): Promise<void> {
  const until = performance.now() + killMs;
  for (let left = find(); left.length > 0; left = [...new Map([...left.filter(isAlive), ...find()].map(byPid)).values()]) {
    if (performance.now() > until) throw new Error(`process ${left[0]?.pid} has not ended ${killMs / 1_000} s after SIGKILL`);
    for (const each of left) if (isAlive(each)) sendSignal(each.session === each.pid ? -each.pid : each.pid, "SIGKILL");
    killGroups?.();
    await sleep(50);
  }
}

const byPid = (each: ProcessStat) => [each.pid, each] as const;

export const wordsOf = (pid: number, file: "environ" | "cmdline"): readonly string[] =>
  textIn(`/proc/${pid}/${file}`).split("\0");

/** Those that were launched in this boot. */
function tasksIn(dataDir: string) {
  const path = join(dataDir, "tasks");
  return (existsSync(path) ? readdirSync(path) : []).flatMap((id) => {
    const place = { id, folder: join(path, id) };
    const launch = readLaunch(place);
    return launch.shim === null ? [] : [{ ...place, ...launch }];
  });
}

/** A container's first process is the child of a conmon, which has left podman's session. */
function findContainerProcesses(task: { readonly id: string; readonly folder: string }): readonly number[] {
  const first = processOf(Number(textIn(pidFile(task))));
  return first !== null && wordsOf(first.parent, "cmdline").includes(containerName(task)) ? [first.pid] : [];
}
