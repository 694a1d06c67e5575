/**
 * Holds a QEMU guest still while its disks are captured: the guest agent freezes its file systems, and QEMU stops its processors. A small
 * program in the machine's cgroup does that and undoes it, so that an agent that hangs or dies leaves nothing frozen.
 */
import { spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { VmCapture } from "@aether/core/internal/storage/job/shapes";
import { toolEnvironment } from "../tool.ts";
import type { HoldSettings, Line } from "./hold.program.ts";

export interface Guest {
  readonly runFolder: string;
  readonly cgroups: readonly string[];
}

/** In the run folder, from before the freeze until the thaw. It says "frozen" if the guest agent was asked. */
export const heldMarker = (runFolder: string): string => join(runFolder, "held");

/** The guest has `answerMs` to flush its caches, and to answer one thaw. The program goes on asking for `releaseMs`. */
const limits: HoldSettings = { answerMs: 60_000, releaseMs: 3_600_000 };

const script = embed(import.meta.url, "./hold.program.ts");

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
function startProgram({ runFolder, cgroups }: Guest, settings: Pick<HoldSettings, "maxPauseMs">) {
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
