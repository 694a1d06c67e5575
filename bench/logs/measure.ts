/** `npm run bench -- logs [--rounds N] [--quick]`: the CPU that the capture of a busy log takes, and the memory of an idle one. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Launcher, readLaunch } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { captureIdleMs } from "@aether/node/internal/agent/workloads/runtime/log-capture";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import { dataDirOf, disposeTask, taskOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { textIn } from "@aether/system/internal/read-or-empty";
import { machineLine } from "../machine.ts";
import { fixed, markdown, whole } from "../markdown.ts";
import { parseBench } from "../options.ts";
import { median } from "../statistics.ts";

const linesPerSecond = 50_000;
const coresMax = 0.2;
const idleTasks = 20;

/** One write for each line of 100 bytes, every tenth to standard error, spread evenly. It stays, so that its shim can be measured. */
const writer = (seconds: number): string => `const { writeSync, writeFileSync } = require("node:fs");
const line = Buffer.from("x".repeat(99) + "\\n");
const began = performance.now();
for (let written = 0; written < ${seconds * linesPerSecond}; )
  if (written < (performance.now() - began) * ${linesPerSecond / 1_000}) writeSync(++written % 10 === 0 ? 2 : 1, line);
writeFileSync("took", String(performance.now() - began));
setTimeout(() => undefined, 60_000);`;

/** Resolves with the shim's pid. */
async function start(task: Task, command: readonly string[]): Promise<number> {
  await new Launcher(dataDirOf(task)).start(task, { command, environment: {}, cwd: task.folder, limits: null });
  return readLaunch(task).shim?.pid ?? 0;
}

/** The fields of /proc/PID/stat from the third on. */
const statOf = (pid: number): readonly number[] =>
  textIn(`/proc/${pid}/stat`)
    .replace(/^.*\) /s, "")
    .split(" ")
    .map(Number);
/** The workload has a session of its own, so the shim's session is all that capturing takes. */
const listSession = (shim: number): number[] =>
  readdirSync("/proc")
    .map(Number)
    .filter((pid) => pid > 0 && statOf(pid)[3] === shim);
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const kiBOf = (file: string, field: string): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(textIn(file))?.[1] ?? 0);

async function end(task: Task): Promise<void> {
  const pid = Number.parseInt(textIn(join(task.folder, "pid")), 10);
  if (pid > 0) process.kill(pid, "SIGKILL");
  await sleep(100);
  await disposeTask(task);
}

async function measureBusy(seconds: number): Promise<{ readonly cores: number; readonly rate: number }> {
  const task = taskOf();
  try {
    const shim = await start(task, [process.execPath, "-e", writer(seconds)]);
    for (let polls = 0; textIn(join(task.folder, "took")) === "" && polls < 100 * seconds; polls++) await sleep(100);
    // User and system time in ticks of 10 ms, with those of children that have ended.
    const ticks = sum(listSession(shim).flatMap((pid) => statOf(pid).slice(11, 15)));
    return {
      cores: ticks / 100 / seconds,
      rate: (seconds * linesPerSecond) / (Number(textIn(join(task.folder, "took"))) / 1_000),
    };
  } finally {
    await end(task);
  }
}

/** KiB for each task: its share of the resident pages, and its page tables. */
async function measureMemory(): Promise<{ readonly awake: number; readonly idle: number }> {
  const tasks = Array.from({ length: idleTasks }, () => taskOf());
  try {
    const pids = await Promise.all(tasks.map((task) => start(task, ["/bin/sh", "-c", "echo up; exec tail -f /dev/null"])));
    const ofProcess = (pid: number): number => kiBOf(`/proc/${pid}/smaps_rollup`, "Pss") + kiBOf(`/proc/${pid}/status`, "VmPTE");
    const read = (): number => sum(pids.flatMap(listSession).map(ofProcess)) / idleTasks;
    const awake = await sleep(2_000).then(read);
    return { awake, idle: await sleep(captureIdleMs + 1_000).then(read) };
  } finally {
    await Promise.all(tasks.map(end));
  }
}

const parsed = parseBench(process.argv.slice(2), { program: "", results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const { rounds, quick } = parsed.request.options;
console.log(machineLine());
const busy = [];
for (let round = 0; round < rounds; round++) busy.push(await measureBusy(quick ? 3 : 10));
const { awake, idle } = await measureMemory();
const titles = [
  "lines a second",
  `cores for ${whole(linesPerSecond)} (at most ${coresMax})`,
  "KiB after output",
  "KiB when idle",
];
const values = [
  whole(median(busy.map(({ rate }) => rate))),
  fixed(median(busy.map(({ cores }) => cores)), 3),
  whole(awake),
  whole(idle),
];
console.log(markdown([titles, values]));
