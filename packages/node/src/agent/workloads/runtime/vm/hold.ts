/**
 * Holds a QEMU guest still while its disks are captured: the guest agent freezes its file systems, and QEMU stops its processors. A small
 * program in the machine's cgroup does that and undoes it, so that an agent that hangs or dies leaves nothing frozen.
 */
import { spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { VmCapture } from "@aether/core/internal/storage/job/shapes";
import { toolEnvironment } from "../tool.ts";

export interface Guest {
  readonly runFolder: string;
  readonly cgroups: readonly string[];
}

/** In the run folder, from before the freeze until the thaw. It says "frozen" if the guest agent was asked. */
export const heldMarker = (runFolder: string): string => join(runFolder, "held");

/** The guest has `answerMs` to flush its caches, and to answer one thaw. The program goes on asking for `releaseMs`. */
const limits = { answerMs: 60_000, releaseMs: 3_600_000 };

/**
 * It prints `{why}` when the guest stands still, and waits for the end of its input, a signal or `maxPauseMs`. Then it prints `{end,
 * pauseMs}`, and thaws. A freeze that got no answer may still take effect, so it is thawed too; one that was refused may be somebody
 * else's. The guest is not trusted: its answers are bounded in time and size. Without `maxPauseMs` it only ends a hold that was left.
 */
const script = String.raw`const [fs, net, { setTimeout: sleep }] = ["fs", "net", "timers/promises"].map((name) => require(name));
const { maxPauseMs, answerMs, releaseMs } = JSON.parse(process.argv[1]);
const report = (facts) => process.stdout.write(JSON.stringify(facts) + "\n");
process.stdout.on("error", () => {});
const ended = new Promise((end) => {
  process.stdin.on("error", () => end("signal")).on("end", () => end("input")).resume();
  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(signal, () => end("signal"));
});
const askOnce = (path, execute) => new Promise((resolve, reject) => {
  const [socket, id] = [net.connect(path), require("crypto").randomInt(2 ** 40, 2 ** 41)];
  const timer = setTimeout(() => socket.destroy(), answerMs);
  const send = (message) => socket.write(JSON.stringify(message) + "\n");
  let [rest, isSent] = ["", false];
  socket.on("error", reject).on("close", () => (clearTimeout(timer), reject(new Error("no answer"))));
  if (path === "qga") socket.write("\xff", "latin1");
  send(path === "qga" ? { execute: "guest-sync", arguments: { id } } : { execute: "qmp_capabilities", id });
  socket.setEncoding("utf8").on("data", (text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop().slice(-65536);
    for (const line of lines) {
      if (!isSent) (isSent = line.includes(id)) && send({ execute });
      else if (/^\{"(return|error)"/.test(line)) try { resolve(JSON.parse(line)); socket.destroy(); } catch {}
    }
  });
});
async function ask(path, execute, patienceMs = answerMs) {
  for (const until = performance.now() + patienceMs; ; await sleep(100))
    try { return await askOnce(path, execute); }
    catch (error) { if (["ENOENT", "ECONNREFUSED"].includes(error.code) || performance.now() > until) throw error; }
}
const state = async () => (await ask("qmp", "query-status", releaseMs)).return.status;
async function resume() {
  const isPaused = (await state()) === "paused";
  if (isPaused) await ask("qmp", "cont", releaseMs);
  return isPaused;
}
async function thaw() {
  if (fs.readFileSync("held", "utf8") === "frozen") await ask("qga", "guest-fsfreeze-thaw", releaseMs);
  fs.rmSync("held");
}
async function freeze() {
  const devices = (await ask("qmp", "query-chardev")).return;
  if (!devices.some((device) => device.label === "qga" && device["frontend-open"])) return "no guest agent runs in it";
  fs.writeFileSync("held", "frozen");
  const answer = await ask("qga", "guest-fsfreeze-freeze").catch(() => null);
  if (answer === null) return "its guest agent did not answer";
  if (!answer.error) return undefined;
  fs.writeFileSync("held", "");
  return "its guest agent refused: " + String(answer.error.desc).slice(0, 200).replace(/[^ -~]/g, "?");
}
async function hold() {
  if (fs.existsSync("held")) await resume().then(thaw);
  if (maxPauseMs === undefined || (await state()) !== "running") return;
  fs.writeFileSync("held", "");
  let [began, end] = [0, "fault"];
  try {
    const why = await freeze();
    began = performance.now();
    if ((await ask("qmp", "stop")).error) return;
    report({ why });
    end = await Promise.race([ended, sleep(maxPauseMs, "late")]);
  } finally {
    report({ end: (await resume()) ? end : "fault", pauseMs: Math.round(performance.now() - began) });
    await thaw();
  }
}
hold().then(() => process.exit(0), () => process.exit(1));`;

interface Line {
  readonly why?: string;
  /** Only with "input" has the guest stood still until the work was done. */
  readonly end?: "input" | "late" | "signal" | "fault";
  readonly pauseMs?: number;
}

export const pauseTooLong = (maxPauseMs: number): Error =>
  new Error(
    `its disks cannot be captured in a pause of ${spanText(maxPauseMs)}; raise max_pause in [backup], stop the machine first, ` +
      "or use a driver that does not copy: qcow2, zfs or lvm",
  );

/** Rejects unless the guest stood still for all of `work`, whose signal aborts when it runs again. */
export async function whileHeld(
  guest: Guest,
  maxPauseMs: number,
  work: (over: AbortSignal) => Promise<void>,
): Promise<VmCapture> {
  const { child, exited } = startProgram(guest, { maxPauseMs });
  const over = new AbortController();
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async (): Promise<Line | undefined> => {
    const { value } = await lines.next();
    return value === undefined ? undefined : (JSON.parse(value) as Line);
  };
  const broken = new Error("the machine could not be held still, because it is starting, stopping or migrating; try again");
  try {
    const held = await nextLine();
    if (held === undefined || held.end !== undefined) throw broken;
    const resumed = nextLine().then((line) => {
      over.abort(line?.end === "late" ? pauseTooLong(maxPauseMs) : broken);
      return line;
    });
    await work(over.signal).catch((error: unknown) => {
      throw over.signal.aborted ? over.signal.reason : error;
    });
    child.stdin.end();
    const { end, pauseMs = 0 } = (await resumed) ?? {};
    if (end !== "input") throw over.signal.reason;
    return held.why === undefined ? { consistency: "quiesced", pauseMs } : { consistency: "crash", why: held.why, pauseMs };
  } finally {
    child.stdin.destroy();
    // A guest that does not answer the thaw must not hold up the job. The program goes on asking.
    if (await Promise.race([exited, sleep(limits.answerMs, false, { ref: false })])) await endLeftHold(guest);
  }
}

/** Ends the hold of a program that was killed. It waits for one that is still ending its own. */
export async function endLeftHold(guest: Guest): Promise<void> {
  if (!existsSync(heldMarker(guest.runFolder))) return;
  await Promise.race([startProgram(guest, {}).exited, sleep(limits.answerMs, null, { ref: false })]);
}

/** The lock makes programs take turns, because the thaw of one would end the freeze of the next. */
function startProgram({ runFolder, cgroups }: Guest, settings: { readonly maxPauseMs?: number }) {
  const program = [process.execPath, "--max-semi-space-size=1", "-e", script, JSON.stringify({ ...limits, ...settings })];
  const child = spawn("flock", ["--no-fork", "--timeout", `${limits.answerMs / 1_000}`, "hold.lock", ...program], {
    cwd: runFolder,
    detached: true,
    env: { PATH: toolEnvironment()["PATH"] },
    stdio: ["pipe", "pipe", "ignore"],
  });
  child.stdin.on("error", () => undefined);
  // There it outlives the agent's service, and ends with the machine.
  for (const cgroup of child.pid === undefined ? [] : cgroups) {
    try {
      writeFileSync(join(cgroup, "cgroup.procs"), `${child.pid}`);
    } catch {
      // The machine has just ended, which the program notices.
    }
  }
  return {
    child,
    exited: new Promise<true>((resolve) => child.once("exit", () => resolve(true)).once("error", () => resolve(true))),
  };
}
