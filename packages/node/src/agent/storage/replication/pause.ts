/** Holds a task still. A shell of its own ends the pause, so that an agent that hangs or dies leaves nothing frozen. */
import { spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import { processOf, sendSignal } from "../../workloads/runtime/processes.ts";
import { toolEnvironment } from "../../workloads/runtime/tool.ts";
import { namesIn, textIn } from "../../monitoring/telemetry/reading.ts";

export type Writer = ReturnType<Launcher["locate"]>;

/** Arguments: the cgroup's file or nothing, process groups, seconds. It succeeds if its input ends in time. */
const script = `file=$1 groups=$2
turn() { if [ -n "$file" ]; then echo "$1" >"$file"; else for group in $groups; do kill -s "$2" -- "-$group" || :; done; fi; }
trap 'turn 0 CONT' EXIT
trap 'exit 1' HUP INT TERM PIPE
turn 1 STOP && echo && timeout "$3" cat`;

const freezerOf = ({ cgroups }: Writer): string => cgroups.map((cgroup) => join(cgroup, "cgroup.freeze")).find(existsSync) ?? "";

/** The task's own group first, and the sessions of its descendants: each process of PostgreSQL has one. */
function findGroups({ pid }: Writer): readonly number[] {
  if (pid === undefined) return [];
  const children = Map.groupBy(
    namesIn("/proc", /^\d+$/).flatMap((name) => processOf(Number(name)) ?? []),
    ({ parent }) => parent,
  );
  const [family, groups] = [new Set([pid]), new Set([pid])];
  for (const parent of family)
    for (const child of children.get(parent) ?? [])
      if (family.add(child.pid) && child.session === child.pid) groups.add(child.pid);
  return [...groups];
}

/** `isWhole`: no process of the task can run. */
type Work<T> = (over: AbortSignal, isWhole: boolean) => Promise<T>;

/** By the task's pid: when its last pause has ended. */
const lastPauses = new Map<Writer["pid"], Promise<unknown>>();

/** Rejects unless the pause outlasts `work`. Pauses of one task take turns, because the end of one would end the other. */
export function whilePaused<T>(writer: Writer, maxMs: number, work: Work<T>): Promise<T> {
  const result = Promise.resolve(lastPauses.get(writer.pid)).then(() => pause(writer, maxMs, work));
  const ended: Promise<unknown> = Promise.allSettled([result]).then(
    () => lastPauses.get(writer.pid) === ended && lastPauses.delete(writer.pid),
  );
  lastPauses.set(writer.pid, ended);
  return result;
}

async function pause<T>(writer: Writer, maxMs: number, work: Work<T>): Promise<T> {
  const late = new Error(`what the instance keeps changing cannot be read in a pause of ${maxMs / 1_000}s; raise max_pause`);
  if (maxMs === 0) throw late;
  const [freezer, over] = [freezerOf(writer), new AbortController()];
  const words = [
    "-c",
    script,
    "aether-pause",
    freezer,
    freezer === "" ? findGroups(writer).join(" ") : "",
    String(maxMs / 1_000),
  ];
  const shell = spawn("/bin/sh", words, { detached: true, env: toolEnvironment(), stdio: ["pipe", "pipe", "ignore"] });
  const ended = new Promise((resolve) => shell.once("exit", resolve).once("error", resolve)).then((code) => {
    over.abort(code === 124 ? late : new Error("the instance could not be held in a pause"));
    return code;
  });
  shell.stdin.on("error", () => undefined);
  try {
    await Promise.race([ended, new Promise((held) => shell.stdout.once("data", held))]);
    const isHeld = (): boolean => freezer === "" || textIn(join(freezer, "../cgroup.events")).includes("frozen 1");
    while (!isHeld() && !over.signal.aborted) await sleep(1);
    const result = await work(over.signal, freezer !== "");
    shell.stdin.end();
    if ((await ended) !== 0) over.signal.throwIfAborted();
    return result;
  } finally {
    shell.stdin.destroy();
    if ((await ended) === null) thaw(writer);
  }
}

/** After the shell was killed. */
export function thaw(writer: Writer): void {
  if (writer.pid === undefined) return;
  if (freezerOf(writer) === "") for (const group of findGroups(writer)) sendSignal(-group, "SIGCONT");
  else writeFileSync(freezerOf(writer), "0");
}
