import { spawnSync } from "node:child_process";
import { chmodSync, closeSync, existsSync, openSync, readdirSync, readlinkSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Launcher } from "./launcher.ts";
import { logBytesMax } from "./log-format.ts";
import { bootId, isAlive, processOf, signalGroup, type ProcessId } from "./processes.ts";
import type { Task } from "./runtime.ts";
import { dataDirOf, disposeTask, taskOf } from "./testing/task.ts";

const limits = { cpuMillis: 1_500, memoryBytes: 2 ** 28 };
const unknownExit = { code: null, signal: null, oom: false };
let task: Task;
let launcher: Launcher;

beforeEach(() => {
  task = taskOf();
  launcher = new Launcher(dataDirOf(task));
});
afterEach(() => disposeTask(task));

const file = (name: string): string => join(task.folder, name);
const output = (): string => textIn(file("output.log"));
const firstOutput = (): Promise<string> => vi.waitUntil(output, { timeout: 20_000, interval: 10 });
const programOf = (script: string, environment = {}) => ({
  command: ["sh", "-c", script],
  environment,
  cwd: task.folder,
  limits,
});
const start = (script: string, environment = {}): Promise<void> => launcher.start(task, programOf(script, environment));
const exit = () => launcher.observe(task).then((seen) => (seen.state === "running" ? seen.exited : "exit" in seen && seen.exit));

it("a program gets its environment as text and nothing of the agent's, and each run has its own exit code", async () => {
  expect(await launcher.observe(task)).toEqual({ state: "absent" });
  await start('printf %s "$A|$VITEST" >/dev/stderr; exit 125', { A: "'$(x)\n}\\ü" });
  expect([await exit(), output()]).toEqual([{ ...unknownExit, code: 125 }, "'$(x)\n}\\ü|"]);
  await start("kill -9 0");
  expect(await exit()).toEqual({ code: 137, signal: "SIGKILL", oom: false });
});

it("a start that fails has not run", async () => {
  await expect(launcher.start(task, { ...programOf("true"), cwd: "/no/such" })).rejects.toThrow("cannot start sh");
  expect(await launcher.observe(task)).toEqual({ state: "absent" });
});

it("a stop gives the child of a wrapper its grace, also with SIGINT", async () => {
  await start(`sh -c 'trap "sleep 0.2; echo bye; exit" INT; echo up; while :; do sleep 0.1; done'; :`);
  await firstOutput();
  await launcher.stop(task, "SIGINT", 20_000);
  expect(output()).toBe("up\nbye\n");
});

it("a real-time signal, which Node.js knows only by its number, reaches the program", async () => {
  await start('trap "echo bye; exit" RTMIN+3; echo up; while :; do sleep 0.1 & wait; done');
  await firstOutput();
  await launcher.stop(task, "SIGRTMIN+3", 20_000);
  expect(output()).toMatch(/^up\n.*bye\n$/s);
});

it("limits are set or reported, and nothing is left of a program that ignores its signal", async () => {
  await start("trap '' TERM; sleep 60 & echo $!; wait");
  const child = processOf(Number(await firstOutput()));
  const paths = [...launcher.locate(task).cgroups, launcher.runFolder(task)];
  const has = (name: string, value: number) => paths.some((path) => Number.parseInt(textIn(join(path, name)), 10) === value);
  const unenforced = [
    has("cpu.max", 150_000) || has("cpu.cfs_quota_us", 150_000) ? [] : "cpu",
    has("memory.max", 2 ** 28) ? [] : "memory",
  ].flat();
  expect(await launcher.observe(task)).toMatchObject({ unenforced });
  await launcher.stop(task, "SIGTERM", 50);
  await launcher.remove(task);
  expect([await exit(), isAlive(child), paths.filter(existsSync)]).toMatchObject([{ signal: "SIGKILL" }, false, []]);
});

it("the log is bounded, and ends with the last line", async () => {
  await start(`head -c ${5 * logBytesMax} /dev/zero; echo last`);
  await exit();
  const logs = ["output.log.1", "output.log"].map(file);
  for (const log of logs) expect(statSync(log).size).toBeLessThanOrEqual(1.25 * logBytesMax);
  expect(logs.map(textIn).join("").slice(-5)).toBe("last\n");
});

it("a program without cgroups outlives a killed agent, holds none of its descriptors, and is stopped with its daemon", async () => {
  for (const folder of [dataDirOf(task), file(".."), task.folder]) chmodSync(folder, 0o777);
  const agent = `const { Launcher } = await import(${JSON.stringify(join(import.meta.dirname, "launcher.ts"))});
    if (process.getuid() === 0) process.setuid(65534);
    await new Launcher("/").start(...${JSON.stringify([task, programOf("setsid sh -c 'echo $$; exec sleep 60' & wait")])});
    process.kill(process.pid, "SIGKILL");`;
  const lock = openSync(file("lock"), "w");
  const { signal } = spawnSync(process.execPath, ["-e", agent], {
    stdio: [...Array.from({ length: 60 }, () => "ignore" as const), lock],
  });
  closeSync(lock);
  const child = processOf(Number(await firstOutput()));
  const descriptors = `/proc/${launcher.locate(task).pid}/fd`;
  expect(readdirSync(descriptors).map((fd) => readlinkSync(join(descriptors, fd)))).not.toContain(file("lock"));
  expect([signal, isAlive(child)]).toEqual(["SIGKILL", true]);
  await launcher.stop(task, "SIGTERM", 300);
  expect([await exit(), isAlive(child)]).toMatchObject([{ signal: "SIGTERM" }, false]);
});

it("without its shim a program is still found and stopped, and its exit code is unknown", async () => {
  await start("exec sleep 60");
  signalGroup((JSON.parse(textIn(file("launch.json"))) as { shim: ProcessId }).shim, "SIGKILL");
  expect((await launcher.observe(task)).state).toBe("running");
  await launcher.stop(task, "SIGTERM", 1_000);
  expect(await exit()).toEqual(unknownExit);
});

it.each(["boot", "start time"])("a process with the same pid and another %s is left alone", async (what) => {
  await start("exec sleep 60");
  const other = { id: "other", folder: dataDirOf(task) };
  const stat = textIn(file("pid")).split(" ");
  const launch = { boot: what === "boot" ? "earlier" : bootId(), shim: { pid: Number(stat[0]), start: 1 }, cgroups: [] };
  writeFileSync(join(other.folder, "launch.json"), JSON.stringify(launch));
  writeFileSync(join(other.folder, "pid"), (what === "boot" ? stat : stat.with(21, "1")).join(" "));
  await launcher.remove(other);
  expect([await launcher.observe(other), await launcher.observe(task)]).toMatchObject([
    { exit: unknownExit },
    { state: "running" },
  ]);
});
