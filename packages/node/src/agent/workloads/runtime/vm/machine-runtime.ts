/** The life of a virtual machine, under either engine: docs/internals/workloads.md. */
import { once } from "node:events";
import { createReadStream, existsSync } from "node:fs";
import { rm, stat, writeFile } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Launcher } from "../launcher.ts";
import type { ExecRequest, Execution, Inputs, Observation, Runtime, Task } from "../runtime.ts";
import { logName } from "../shim.ts";
import { lastWords, failureMessage, runTool, toolEnvironment } from "../tool.ts";
import { attachTap, makeTap, removeTap, tapName } from "../vlan.ts";
import { attachFurtherTaps, attachPort, deleteTaps, furtherTaps, portOf, removePort } from "./bridge/port.ts";
import type { Channel } from "./channel.ts";
import { prepareDisks, refuseChangedDisks, rootDisk, scratchDisk } from "./disks.ts";
import { claimEngineUid, findEngineUser, type EngineUser } from "./engine-user.ts";
import { guestExit, lastRun, startLine } from "./exit.ts";
import { explainTpmFault, removeScratchFirmware, writeTpmKey } from "./firmware.ts";
import { guestExec } from "./guest-exec.ts";
import { MiB, screenSocket } from "./hardware.ts";
import { prepareEmptyDisks, writeEmptySeed } from "./incoming.ts";
import { writeSeed, type GuestCommands } from "./seed.ts";
import { setCpuWeight } from "../cgroups.ts";
import { precedenceOf } from "../contention.ts";
import { setRootAside } from "./kept-root.ts";

/** An engine runs in the task's run folder, and writes the serial console to its standard output. */
export interface Engine {
  probe(): Promise<string | null>;
  /** `node` is the name of this node. */
  plan(task: Task, runFolder: string, tap: string | null, user: EngineUser | null, node?: string): Promise<Plan>;
  /** Rejects until the engine takes requests. */
  ping(runFolder: string, signal: AbortSignal): Promise<unknown>;
  askToStop(runFolder: string, signal: AbortSignal): Promise<unknown>;
  /** For an engine that can migrate. */
  resume?(runFolder: string, signal: AbortSignal): Promise<void>;
  whyPaused?(runFolder: string, signal: AbortSignal): Promise<Pause | null>;
  retryFullDisks?(task: Task, runFolder: string): Promise<readonly string[]>;
  growDisks?(task: Task, runFolder: string, growDevices: () => Promise<unknown>): Promise<void>;
  /** For an engine that takes disks while it runs. */
  plug?(task: Task, runFolder: string, volume: string): Promise<void>;
  unplug?(task: Task, runFolder: string, volume: string, force: boolean): Promise<void>;
  /** Starts `sh` in the guest, in a session of its own, with its input and output on the channel. */
  openShell(runFolder: string, signal: AbortSignal): Promise<Channel>;
}

export type Pause = "migration" | "full-disk";

export interface Plan {
  /** Shell commands that run first. What they leave in the background ends with the engine. */
  readonly before: readonly string[];
  readonly command: readonly string[];
  readonly guest: GuestCommands;
  /** For an engine that does not boot by itself. */
  readonly boot?: (signal: AbortSignal) => Promise<void>;
}

/** The engine's own memory, on top of the guest's. */
const overheadBytes = 256 * MiB;
const startTimeoutMs = 60_000;
const askAgainMs = 2_000;
const tailBytes = 256 * 1024;

export class MachineRuntime implements Runtime {
  readonly #launcher: Launcher;
  readonly #engine: Engine;
  readonly #starting = new Set<string>();

  constructor(launcher: Launcher, engine: Engine) {
    this.#launcher = launcher;
    this.#engine = engine;
  }

  async probe(): Promise<string | null> {
    if (process.arch !== "x64") return "virtual machines need an x86-64 node";
    return (await this.#engine.probe()) ?? failureMessage(runTool("qemu-img", ["--version"]));
  }

  prepare = (task: Task, signal: AbortSignal): Promise<void> =>
    task.incoming === undefined ? prepareDisks(task, signal) : prepareEmptyDisks(task, task.incoming.machine, signal);

  resume = async (task: Task): Promise<void> =>
    this.#engine.resume?.(this.#launcher.runFolder(task), AbortSignal.timeout(startTimeoutMs));

  isPaused = async (task: Task): Promise<boolean> => (await this.#whyPaused(task)) !== null;

  isPausedForMigration = async (task: Task): Promise<boolean> => (await this.#whyPaused(task)) === "migration";

  retryFullDisks = async (task: Task): Promise<readonly string[]> =>
    this.#engine.retryFullDisks?.(task, this.#launcher.runFolder(task)) ?? [];

  growDisks = async (task: Task, growDevices: () => Promise<unknown>): Promise<void> =>
    this.#engine.growDisks?.(task, this.#launcher.runFolder(task), growDevices);

  plug = async (task: Task, volume: string): Promise<void> => this.#engine.plug?.(task, this.#launcher.runFolder(task), volume);

  unplug = async (task: Task, volume: string, force: boolean): Promise<void> =>
    this.#engine.unplug?.(task, this.#launcher.runFolder(task), volume, force);

  async start(task: Task, inputs: Inputs): Promise<void> {
    if ((await this.observe(task)).state === "running") return;
    await refuseChangedDisks(task);
    const cwd = this.#launcher.runFolder(task);
    const user = await findEngineUser(task, await claimEngineUid(task, cwd));
    const tap = await prepareTap(task, user?.uid);
    await attachFurtherTaps(task, user?.uid);
    const plan = await this.#engine.plan(task, cwd, tap, user, inputs.node);
    await (task.incoming === undefined ? writeSeed(cwd, task, inputs, plan.guest) : writeEmptySeed(cwd, task.incoming.machine));
    await writeTpmKey(cwd, task, inputs);
    const { cpuMillis, memoryBytes } = task.template.resources;
    const { cpuWeight, oomScore } = precedenceOf(task.template);
    this.#starting.add(task.id);
    try {
      if (plan.boot !== undefined) await writeFile(unbootedMarker(task), "");
      const program = {
        command: ["sh", "-c", [`echo ${startLine}`, ...plan.before, 'exec "$@"'].join("\n"), "sh", ...plan.command],
        environment: { PATH: toolEnvironment()["PATH"] ?? "" },
        cwd,
        limits: { cpuMillis, memoryBytes: memoryBytes + overheadBytes },
        oomScore,
      };
      const link = task.network?.link;
      await this.#launcher.start(task, program, async (cgroups) => {
        setCpuWeight(cgroups, cpuWeight);
        if (link === "host") await inputs.joinNetwork?.({ kind: "host", cgroups });
      });
      await this.#awaitEngine(task, cwd);
      // QEMU opens a tap in its own namespace, so the tap moves to the router only now. It is down until then.
      if (link === "tap") await inputs.joinNetwork?.({ kind: "tap", name: tapName(task.id) });
      await plan.boot?.(AbortSignal.timeout(startTimeoutMs));
    } catch (error) {
      await this.#launcher.stop(task, "SIGKILL", 0);
      throw error;
    } finally {
      await rm(unbootedMarker(task), { force: true });
      this.#starting.delete(task.id);
    }
  }

  async observe(task: Task): Promise<Observation> {
    if (!this.#starting.has(task.id) && existsSync(unbootedMarker(task))) {
      await this.#launcher.stop(task, "SIGKILL", 0);
      return { state: "absent" };
    }
    const seen = await this.#launcher.observe(task);
    const ofGuest = async (exit: Exit): Promise<Exit> => guestExit(exit, await logTail(task), task.template);
    if (seen.state === "absent") return seen;
    if (seen.state === "exited") return { state: "exited", exit: await ofGuest(seen.exit) };
    // A guest cannot use more memory or disk than it has.
    return { ...seen, exited: seen.exited.then(ofGuest), unenforced: seen.unenforced.filter((limit) => limit === "cpu") };
  }

  async stop(task: Task, graceMs: number): Promise<void> {
    const seen = await this.#launcher.observe(task);
    if (seen.state !== "running") return;
    const runFolder = this.#launcher.runFolder(task);
    // A guest that is still booting misses the request.
    const paused = Promise.withResolvers<void>();
    const ask = (): void =>
      void this.#engine
        .askToStop(runFolder, AbortSignal.timeout(askAgainMs))
        .then(async () => {
          const pause = await this.#whyPaused(task);
          // A guest that stands still for a migration cannot obey. One on a full disk can, if room comes within its grace.
          if (pause === "migration") paused.resolve();
          if (pause === "full-disk") await this.retryFullDisks(task);
        })
        .catch(() => undefined);
    const asking = setInterval(ask, askAgainMs);
    const grace = new AbortController();
    ask();
    try {
      await Promise.race([seen.exited, paused.promise, sleep(graceMs, null, { signal: grace.signal })]);
    } finally {
      clearInterval(asking);
      grace.abort();
    }
    await this.#launcher.stop(task, "SIGKILL", 0);
  }

  hasOwnFiles = async (task: Task): Promise<boolean> => existsSync(scratchDisk(task));

  async setAside(task: Task): Promise<void> {
    const root = rootDisk(task);
    if (root?.file === scratchDisk(task)) await setRootAside(task, root);
  }

  async remove(task: Task): Promise<void> {
    await this.#launcher.remove(task);
    await (task.nic ? removePort(portOf(task, task.nic)) : removeTap(task));
    await deleteTaps(furtherTaps(task));
    await rm(scratchDisk(task), { force: true });
    await removeScratchFirmware(task);
  }

  async exec(task: Task, inputs: Inputs, request: ExecRequest): Promise<Execution> {
    if (this.#launcher.locate(task).pid === undefined) throw new Error("the machine is not running");
    const runFolder = this.#launcher.runFolder(task);
    return await guestExec((signal) => this.#engine.openShell(runFolder, signal), inputs, request);
  }

  async openScreen(task: Task): Promise<Socket> {
    const socket = connect(join(this.#launcher.runFolder(task), screenSocket)).on("error", () => undefined);
    if (!(await succeeds(once(socket, "connect")))) throw new Error("the machine is not running");
    return socket;
  }

  async #whyPaused(task: Task): Promise<Pause | null> {
    const asked = this.#engine.whyPaused?.(this.#launcher.runFolder(task), AbortSignal.timeout(askAgainMs));
    const pause = (await asked?.catch(() => null)) ?? null;
    // A guest arrives in the state that it had on its source. Nothing may continue it before the commit: the source may still run it.
    return pause !== null && task.incoming !== undefined ? "migration" : pause;
  }

  async #awaitEngine(task: Task, runFolder: string): Promise<void> {
    const giveUpAt = performance.now() + startTimeoutMs;
    while ((await failureMessage(this.#engine.ping(runFolder, AbortSignal.timeout(startTimeoutMs)))) !== null) {
      const seen = await this.#launcher.observe(task);
      if (seen.state === "exited" && seen.exit.code === 0) return;
      if (seen.state !== "running" || performance.now() > giveUpAt) {
        const log = lastRun(await logTail(task));
        throw new Error(`the machine did not start: ${explainTpmFault(log) ?? (lastWords(log) || "its engine does not answer")}`);
      }
      await sleep(20);
    }
  }
}

/** Resolves with the name of the machine's tap, if it has one. `owner`: the engine's user. */
async function prepareTap(task: Task, owner: number | undefined): Promise<string | null> {
  if (task.nic !== undefined) return attachPort(portOf(task, task.nic), owner);
  if (task.network?.link !== "tap") return attachTap(task, owner);
  await makeTap(tapName(task.id), owner);
  return tapName(task.id);
}

/** Exists while the engine is being configured. If an agent dies then, the next one finds it and kills the engine. */
const unbootedMarker = ({ folder }: Task): string => join(folder, "unbooted");

export async function logTail({ folder }: Task): Promise<string> {
  const readTail = async (file: string) =>
    text(createReadStream(file, { start: Math.max(0, (await stat(file)).size - tailBytes) }));
  const tails = await Promise.all([`${logName}.1`, logName].map((name) => readTail(join(folder, name)).catch(() => "")));
  return tails.join("").slice(-tailBytes);
}
