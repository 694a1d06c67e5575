/**
 * Pauses a task while its volume is read: by the cgroup v2 freezer, or without one by SIGSTOP. A separate shell begins and ends the pause,
 * so that an agent that hangs or dies leaves nothing frozen.
 */
import { spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import { processOf, sendSignal } from "../../workloads/runtime/processes.ts";
import { toolEnvironment } from "../../workloads/runtime/tool.ts";

/** The task that writes to the volume: its pid and its cgroups. */
export type Writer = ReturnType<Launcher["locate"]>;

const script = embed(import.meta.url, "./pause.sh");

/** The exit code of timeout(1) when the time has run out. */
const timedOutCode = 124;

/** The path of the task's `cgroup.freeze`, or "" without cgroup v2. */
const freezerOf = ({ cgroups }: Writer): string => cgroups.map((cgroup) => join(cgroup, "cgroup.freeze")).find(existsSync) ?? "";

/** The process groups to signal: the task's own, then that of each descendant that leads a session, as every process of PostgreSQL does. */
function findGroups({ pid }: Writer): readonly number[] {
  if (pid === undefined) return [];
  const children = Map.groupBy(
    namesIn("/proc", /^\d+$/).flatMap((name) => processOf(Number(name)) ?? []),
    ({ parent }) => parent,
  );
  const family = new Set([pid]);
  const groups = new Set([pid]);
  // The loop also visits what it adds to the set, and so walks the whole tree.
  for (const parent of family)
    for (const child of children.get(parent) ?? [])
      if (family.add(child.pid) && child.session === child.pid) groups.add(child.pid);
  return [...groups];
}

/** `pauseEnded` aborts when the task runs again. `isFrozen`: the freezer holds every process, whereas signals may have missed one. */
type Work<T> = (pauseEnded: AbortSignal, isFrozen: boolean) => Promise<T>;

/** The queue of pauses, by the task's pid. The promise resolves when the last pause in the queue has ended. */
const lastPauses = new Map<Writer["pid"], Promise<unknown>>();

/** Rejects unless the pause outlasts `work`. Pauses of one task take turns, because the end of one would end the other. */
export function whilePaused<T>(writer: Writer, maxMs: number, work: Work<T>): Promise<T> {
  const result = Promise.resolve(lastPauses.get(writer.pid)).then(() => pause(writer, maxMs, work));
  // Removes the entry, unless another pause has queued behind this one.
  const ended: Promise<unknown> = Promise.allSettled([result]).then(
    () => lastPauses.get(writer.pid) === ended && lastPauses.delete(writer.pid),
  );
  lastPauses.set(writer.pid, ended);
  return result;
}

/** Holds all of these tasks in one pause. Every caller pauses them in the order of their pids, so that none waits for another's turn for ever. */
export function whileAllPaused<T>(writers: readonly Writer[], maxMs: number, work: Work<T>): Promise<T> {
  const [first, ...others] = writers.toSorted((a, b) => (a.pid ?? 0) - (b.pid ?? 0));
  if (first === undefined) return work(new AbortController().signal, true);
  return whilePaused(first, maxMs, (firstEnded, isFirstFrozen) =>
    whileAllPaused(others, maxMs, (ended, isFrozen) => work(AbortSignal.any([firstEnded, ended]), isFirstFrozen && isFrozen)),
  );
}

/** Whether a task has begun to write that was not among the `paused`. */
export const hasNewWriter = (paused: readonly Writer[], present: readonly Writer[]): boolean =>
  present.some(({ pid }) => paused.every((each) => each.pid !== pid));

async function pause<T>(writer: Writer, maxMs: number, work: Work<T>): Promise<T> {
  const tooLong = new Error(`what the instance keeps changing cannot be read in a pause of ${maxMs / 1_000}s; raise max_pause`);
  if (maxMs === 0) throw tooLong;
  const freezer = freezerOf(writer);
  const pauseEnded = new AbortController();
  const words = [
    "-c",
    script,
    "aether-pause",
    freezer,
    freezer === "" ? findGroups(writer).join(" ") : "",
    String(maxMs / 1_000),
  ];
  const shell = spawn("/bin/sh", words, { detached: true, env: toolEnvironment(), stdio: ["pipe", "pipe", "ignore"] });
  const exitCode = new Promise((resolve) => shell.once("exit", resolve).once("error", resolve)).then((code) => {
    pauseEnded.abort(code === timedOutCode ? tooLong : new Error("the instance could not be held in a pause"));
    return code;
  });
  shell.stdin.on("error", () => undefined);
  try {
    await Promise.race([exitCode, new Promise((held) => shell.stdout.once("data", held))]);
    // The kernel freezes a cgroup some time after the write, and reports it in cgroup.events.
    const isHeld = (): boolean => freezer === "" || textIn(join(freezer, "../cgroup.events")).includes("frozen 1");
    while (!isHeld() && !pauseEnded.signal.aborted) await sleep(1);
    const result = await work(pauseEnded.signal, freezer !== "");
    shell.stdin.end();
    // The result counts only if the task was still paused when the work ended.
    if ((await exitCode) !== 0) pauseEnded.signal.throwIfAborted();
    return result;
  } finally {
    shell.stdin.destroy();
    // No exit code: a signal has killed the shell before its trap could resume the task.
    if ((await exitCode) === null) thaw(writer);
  }
}

/** Resumes a task that a killed shell has left paused. */
export function thaw(writer: Writer): void {
  if (writer.pid === undefined) return;
  if (freezerOf(writer) === "") for (const group of findGroups(writer)) sendSignal(-group, "SIGCONT");
  else writeFileSync(freezerOf(writer), "0");
}
