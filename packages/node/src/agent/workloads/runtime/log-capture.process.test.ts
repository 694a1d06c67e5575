/** The capture of a real program's output, with no agent at work: the launcher only starts it. */
import { execFileSync } from "node:child_process";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { readLines } from "../logs/lines.ts";
import { Launcher, readLaunch } from "./launcher.ts";
import { logName, rotationName } from "./log-format.ts";
import { processOf } from "./processes.ts";
import type { Task } from "./runtime.ts";
import { collect } from "./testing/collect.ts";
import { dataDirOf, disposeTask, taskOf } from "./testing/task.ts";

const capture = vi.hoisted(() => ({ firstStatement: "" }));
vi.mock(import("./log-capture.ts"), async (original) => {
  const real = await original();
  return {
    ...real,
    get captureProgram() {
      return capture.firstStatement + real.captureProgram;
    },
  };
});

let task: Task;
let launcher: Launcher;
beforeEach(() => {
  task = taskOf();
  launcher = new Launcher(dataDirOf(task));
  capture.firstStatement = "";
});
afterEach(() => disposeTask(task));

const file = (name: string): string => join(task.folder, name);
const start = (script: string): Promise<void> =>
  launcher.start(task, { command: ["sh", "-c", script], environment: {}, cwd: task.folder, limits: null });
const exit = () => launcher.observe(task).then((seen) => (seen.state === "running" ? seen.exited : "exit" in seen && seen.exit));
const readAll = async () => (await collect(readLines(task.folder, { unfinishedMs: 0 }))).flatMap(({ lines }) => lines);
const summarise = async () => (await readAll()).map(({ stream, text }) => `${stream} ${text}`);
const awaitFile = (name: string): string => `until [ -e ${name} ]; do sleep 0.05; done`;
const childrenOf = (pid: number): number[] => textIn(`/proc/${pid}/task/${pid}/children`).split(" ").filter(Boolean).map(Number);

function awaitCapture(name: string): Promise<number> {
  const list = () => childrenOf(readLaunch(task).shim?.pid ?? 0).flatMap(childrenOf);
  // The program's own `sleep` is a grandchild of the shim too, but runs in another session.
  const isMeant = (pid: number): boolean =>
    textIn(`/proc/${pid}/comm`) === `${name}\n` && processOf(pid)?.session === readLaunch(task).shim?.pid;
  return vi.waitUntil(() => list().find(isMeant), { timeout: 30_000 });
}

it("each line has its time and stream, and the log has nothing but the program's bytes", async () => {
  const before = Date.now();
  await start(String.raw`echo first >&2; printf 'a\0\377\n'; sleep 0.3; echo last >/dev/stderr; sleep 0.1; printf 'no break'`);
  await exit();
  expect(await summarise()).toEqual(["stderr first", "stdout a\0\uFFFD", "stderr last", "stdout no break"]);
  expect(statSync(file(logName)).size).toBe(23);
  const times = [before, ...(await readAll()).map(({ atMs }) => atMs), Date.now() + 1];
  expect(times).toEqual(times.toSorted((a, b) => a - b));
  expect((times[3] ?? 0) - before).toBeGreaterThan(300);
});

it("the capture starts beside the program's preparation, and the program waits for it", async () => {
  capture.firstStatement = 'select(undef, undef, undef, 0.05) until -e "pid"; sleep 1;';
  await start("echo first >&2; echo second");
  await exit();
  expect(await summarise()).toEqual(["stderr first", "stdout second"]);
});

it("the program gets no descriptor of the capture", async () => {
  // Whatever started the tests may have left a descriptor open, which every child inherits.
  const ofPlainChild = execFileSync("ls", ["/proc/self/fd"], { encoding: "utf8" });
  await start("exec ls /proc/self/fd");
  await exit();
  expect(textIn(file(logName))).toBe(ofPlainChild);
});

it("a capture that is killed, or has gone to sleep, loses no line", { timeout: 90_000 }, async () => {
  await start(`${awaitFile("one")}; echo one; ${awaitFile("two")}; echo two >&2; echo three; ${awaitFile("end")}`);
  process.kill(await awaitCapture("aether-log"), "SIGKILL");
  writeFileSync(file("one"), "");
  await awaitCapture("sleep");
  writeFileSync(file("two"), "");
  await expect.poll(summarise, { timeout: 20_000 }).toEqual(["stdout one", "stderr two", "stdout three"]);
  const shim = readLaunch(task).shim?.pid ?? 0;
  await awaitCapture("sleep");
  writeFileSync(file("end"), "");
  await expect.poll(() => childrenOf(shim), { timeout: 20_000 }).toEqual([]);
  expect(await exit()).toMatchObject({ code: 0 });
});

it("a log is rotated at the size that is set, between two lines, and takes its marks along", async () => {
  writeFileSync(file(`../${rotationName}`), "200000\n");
  await start("seq 300000");
  await exit();
  const lines = await readAll();
  const first = 300_001 - lines.length;
  expect(lines.filter(({ text, stream }, at) => text !== `${first + at}` || stream !== "stdout")).toEqual([]);
  const names = readdirSync(task.folder).filter((name) => name.startsWith(logName));
  expect(names).toHaveLength(4);
  for (const name of names) expect(statSync(file(name)).size).toBeLessThan(200_000 + 65_536);
});

it("a capture that crashes leaves both pipes to dd", async () => {
  await start(`${awaitFile("go")}; head -c 200000 /dev/zero >&2; sleep 0.5; echo last`);
  process.kill(await awaitCapture("aether-log"), "SIGALRM");
  writeFileSync(file("go"), "");
  await exit();
  expect(statSync(file(logName)).size).toBe(200_005);
});

it("without Perl both streams are kept, in their order and without marks", async () => {
  capture.firstStatement = "exit 127;";
  await start("echo one; echo two >&2; echo three");
  await exit();
  expect(await summarise()).toEqual(["null one", "null two", "null three"]);
});
