/**
 * Runs one program of the host for a task, under a shim: a shell script that outlives the agent, writes the log and stores the exit code.
 * All state is in the task's folder, so a restarted agent finds it. `launch.json` names the shim and the cgroups. `pid` names the program,
 * which is the leader of its process group. `exit` has the exit code, and `stopping` tells the shim to give the rest of the group its grace.
 */
import { spawn, type ChildProcessByStdio, type StdioOptions } from "node:child_process";
import { hash, randomUUID } from "node:crypto";
import { existsSync, lstatSync, mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { constants } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { programName } from "@aether/core/internal/kernel/text/program-name";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { StopSignal } from "@aether/core/internal/workloads/spec/signals";
import { writeAtomicallySync } from "@aether/system/internal/durable-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import { confine, killAll, pidsIn, removeCgroup, sawOom, seal, type Confinement, type Limits } from "./cgroups.ts";
import { Uncovered, uncoveredLine, type GuardOf, type Whereabouts } from "./guard.ts";
import { captureProgram } from "./log-capture.ts";
import { bootId, isAlive, maskedDescriptors, parseProcess, processOf, signalGroup, type ProcessId } from "./processes.ts";
import type { Observation, Task } from "./runtime.ts";
import { logName, shimScript, startScript, systemPath, type Program } from "./shim.ts";
import { lastWords } from "./tool.ts";

type Place = Pick<Task, "id" | "folder">;

/** launch.json. */
interface Launch extends Confinement, Pick<Whereabouts, "daemonCgroup"> {
  readonly boot: string;
  readonly shim: ProcessId | null;
  /** The value of AETHER_MARK in a task without cgroups. */
  readonly mark: string;
}

interface Watch {
  readonly exited: Promise<Exit>;
  readonly poll: () => void;
  /** Its shim is a living child of this process. */
  isOwn: boolean;
}

const pollMs = { running: 500, ending: 10 };
/** A shim that is a child of this process is checked at its exit anyway. So among many, its turn comes at every few polls, up to this many. */
const turnsMax = 10;
const watchesPerTurn = 4;
/** How long the shim may take to write the last output. */
const flushMs = 1_000;
const tmpfsMagic = 0x01_02_19_94;

export class Launcher {
  readonly #dataDir: string;
  /**
   * Gives the deadman's gate for a singleton: shell commands that let the program start only while the lease holds. Set it before the first
   * start.
   */
  guardOf: GuardOf = async () => null;
  /** Gets the cgroups of each start before its program runs. A rejection calls the start off. */
  beforeRun: (id: string, cgroups: readonly string[]) => Promise<void> = async () => undefined;
  /** The running programs that are polled for their end, by task folder. `poll` polls at once. */
  readonly #watches = new Map<string, Watch>();
  /** One for all watches, so that the agent wakes as seldom for a hundred as for one. */
  #timer: NodeJS.Timeout | undefined;
  #turn = 0;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  /** Does nothing while the task runs. A program that is not found exits with 127. `prepare` gets its new, empty cgroups. */
  async start(
    task: Place,
    program: Program & { readonly limits: Limits | null },
    prepare?: (cgroups: readonly string[]) => Promise<unknown>,
  ): Promise<void> {
    await this.#launch(task, program.limits, async (cgroups) => (await prepare?.(cgroups), program));
  }

  /**
   * For a workload that a daemon runs. `prepare` makes a cgroup for it, and gives the command that asks the daemon to start it there. That
   * cgroup ends with the command.
   */
  async startThroughDaemon(task: Place, prepare: () => Promise<Program & { readonly cgroup: string }>): Promise<void> {
    await this.#launch(task, null, prepare);
  }

  async #launch(
    task: Place,
    limits: Limits | null,
    prepare: (cgroups: readonly string[]) => Promise<Program & { readonly cgroup?: string }>,
  ): Promise<void> {
    if ((await this.observe(task)).state === "running") return;
    const { id, folder } = task;
    const guard = await this.guardOf(id);
    readLaunch(task).cgroups.forEach(removeCgroup);
    for (const file of ["pid", "exit", "stopping"]) rmSync(join(folder, file), { force: true });
    // Allocate the file for the exit code now. The shim overwrites it in place, which works on a full disk too.
    writeFileSync(join(folder, "exit.new"), "\n");
    const own = confine(this.#dataDir, id, limits);
    const { cgroup: daemonCgroup, ...program } = await prepare(own.cgroups);
    const confinement = { ...own, cgroups: [daemonCgroup ?? [], own.cgroups].flat(), daemonCgroup };
    await this.beforeRun(id, confinement.cgroups);
    // Without a cgroup, a variable marks the children that leave the process group. podman (`limits` is null) gets none: its helpers must stay.
    const mark = confinement.cgroups.length === 0 && limits !== null ? randomUUID() : "";
    const environment = { ...program.environment, ...(mark !== "" && { AETHER_MARK: mark }) };
    const gate = guard?.gate({ ...confinement, mark });
    const args = [
      "-c",
      shimScript,
      `aether-shim ${id}`,
      confinement.cgroups[0] ?? "",
      confinement.shimCgroup,
      mark,
      guard?.endedFile ?? "",
      daemonCgroup ?? "",
      captureProgram,
    ];
    const env = { PATH: `${systemPath}:${process.env["PATH"] ?? "/bin"}` };
    const stdio: StdioOptions = ["pipe", "ignore", "pipe", ...maskedDescriptors()];
    const child = spawn("/bin/sh", args, { cwd: folder, env, detached: true, stdio }) as ChildProcessByStdio<
      Writable,
      null,
      Readable
    >;
    const answer = new Promise<string>((resolve) => {
      child.on("error", ({ message }) => resolve(message));
      child.stderr.once("data", (line: Buffer) => resolve(line.toString().trim()));
      child.stderr.once("close", () => resolve("its shim has ended; check that sh, setsid and dd are installed"));
    });
    const onExit = (): void => {
      const watch = this.#watches.get(folder);
      if (watch !== undefined) Object.assign(watch, { isOwn: false }).poll();
    };
    child.once("exit", onExit).unref();
    child.stdin.on("error", () => undefined);
    try {
      const shim = processOf(child.pid ?? 0);
      const launch: Launch = { ...confinement, mark, boot: bootId(), shim: shim && { pid: shim.pid, start: shim.start } };
      writeAtomicallySync(join(folder, "launch.json"), JSON.stringify(launch), { draft: join(folder, "launch.new") });
      // The shim gets the command only now that launch.json is written, so no program runs unrecorded.
      child.stdin.end(startScript({ ...program, environment }, folder, own.cgroups, gate));
      if ((await answer) === uncoveredLine) throw new Uncovered("it waits for the node's lease");
      if ((await answer) !== "started") throw new Error(`cannot start ${programName(program.command[0] ?? "")}: ${await answer}`);
    } finally {
      child.stdin.destroy();
      child.stderr.destroy();
    }
  }

  async observe(task: Place): Promise<Observation> {
    const launch = readLaunch(task);
    // An agent that was killed may have left a shim that is about to start the program, or to give up.
    while (isAlive(launch.shim) && leaderOf(task) === null) await sleep(pollMs.ending);
    if (leaderOf(task) === null) return { state: "absent" };
    if (runs(task, launch)) return { state: "running", exited: this.#watch(task, launch), unenforced: launch.unenforced };
    const watch = this.#watches.get(task.folder);
    watch?.poll();
    return { state: "exited", exit: await (watch?.exited ?? sweep(task, launch)) };
  }

  /**
   * Signals the program's process group, and kills it after the grace. With a null `signal`, the caller has asked it to end in another way.
   * A second call can shorten the grace.
   */
  async stop(task: Place, signal: StopSignal | null, graceMs: number): Promise<void> {
    const killAt = performance.now() + graceMs;
    const seen = await this.observe(task);
    if (seen.state !== "running") return;
    const { cgroups } = readLaunch(task);
    const leader = leaderOf(task);
    const marker = join(task.folder, "stopping");
    await writeFile(marker, "").catch(() => undefined);
    if (signal !== null) signalGroup(leader, signal);
    for (let polls = 0; ; polls++) {
      if ((await Promise.race([seen.exited, sleep(backoffMs(pollMs.ending, polls, 100), null)])) !== null) return;
      this.#watches.get(task.folder)?.poll();
      // Once the cgroups are empty, the grace is cut short: the shim would also wait for zombies.
      const isEmpty = cgroups.length > 0 && !isAlive(leader) && cgroups.flatMap(pidsIn).length === 0;
      if (performance.now() < killAt && !isEmpty) continue;
      signalGroup(leader, "SIGKILL");
      cgroups.forEach(killAll);
      rmSync(marker, { force: true });
    }
  }

  /** Kills what still runs, and frees the cgroups and the run folder. Log and exit code stay. */
  async remove(task: Place): Promise<void> {
    await this.stop(task, "SIGKILL", 0);
    readLaunch(task).cgroups.forEach(removeCgroup);
    removeRunFolder(runPath(task));
  }

  /** A short private path in memory, for sockets and secrets. The call makes the folder. */
  runFolder = makeRunFolder;

  /** The task's cgroups, that of version 2 first, and the pid and start time of its program while that runs. */
  locate(task: Place): Whereabouts & { readonly pid: number | undefined; readonly start: number } {
    const { cgroups, shim, mark, daemonCgroup } = readLaunch(task);
    const leader = leaderOf(task);
    return {
      cgroups,
      mark,
      daemonCgroup,
      pid: shim !== null && isAlive(leader) ? leader?.pid : undefined,
      start: leader?.start ?? 0,
    };
  }

  runs = (task: Place): boolean => runs(task, readLaunch(task));

  #watch(task: Place, launch: Launch): Promise<Exit> {
    const known = this.#watches.get(task.folder);
    if (known !== undefined) return known.exited;
    const ended = Promise.withResolvers<void>();
    const leader = leaderOf(task);
    let hasEnded = false;
    const poll = (): void => {
      if (hasEnded || isAlive(leader) || runs(task, launch)) return;
      hasEnded = true;
      // The shim does this too, unless it was killed.
      signalGroup(leader, "SIGKILL");
      ended.resolve();
    };
    const isOwn = processOf(launch.shim?.pid ?? 0)?.parent === process.pid;
    this.#timer ??= setInterval(() => this.#pollInTurn(), pollMs.running).unref();
    const exited = ended.promise.then(() => sweep(task, launch)).finally(() => this.#watches.delete(task.folder));
    this.#watches.set(task.folder, { exited, poll, isOwn });
    return exited;
  }

  #pollInTurn(): void {
    const turns = Math.min(turnsMax, Math.ceil(this.#watches.size / watchesPerTurn));
    let place = this.#turn++;
    for (const { isOwn, poll } of this.#watches.values()) if (place++ % turns === 0 || !isOwn) poll();
    if (turns > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

/** A launch of an earlier boot is returned without its process and cgroups. */
export function readLaunch({ folder }: Place): Launch {
  const boot = bootId();
  const text = textIn(join(folder, "launch.json"));
  return text.includes(`"boot":"${boot}"`)
    ? (JSON.parse(text) as Launch)
    : { boot, shim: null, mark: "", cgroups: [], shimCgroup: "", unenforced: [] };
}

export const leaderOf = ({ folder }: Place): ProcessId | null => parseProcess(textIn(join(folder, "pid")));

/** A task runs while its program lives, and after that until its shim has stored the exit code or has died. */
const runs = (task: Place, { shim }: Launch): boolean =>
  shim !== null && (isAlive(leaderOf(task)) || (isAlive(shim) && !existsSync(join(task.folder, "exit"))));

/**
 * Ends what the program has left behind, and returns its exit. A shell gives 128 + N for signal N, and cannot tell that from such an exit
 * code, so both are reported.
 */
async function sweep({ folder }: Place, { cgroups, shim, daemonCgroup }: Launch): Promise<Exit> {
  if (daemonCgroup !== undefined) seal(daemonCgroup);
  while (cgroups.some((cgroup) => pidsIn(cgroup).length > 0)) {
    cgroups.forEach(killAll);
    await sleep(pollMs.ending);
  }
  for (let waitedMs = 0; waitedMs < flushMs && isAlive(shim); waitedMs += pollMs.ending) await sleep(pollMs.ending);
  if (isAlive(shim)) signalGroup(shim, "SIGKILL");
  const told = Number(/^(\d+)(?: lease)?\n$/.exec(textIn(join(folder, "exit")))?.[1]);
  const code = told <= 255 ? told : null;
  const [signal = null] = Object.entries(constants.signals).find(([, number]) => 128 + number === code) ?? [];
  return { code, signal, oom: code !== 0 && cgroups.some(sawOom) };
}

export const lastLogLines = ({ folder }: Place): string => lastWords(textIn(join(folder, logName)).slice(-4_096));

/** Whether the run was ended for lack of a lease. The shim stores that with the exit code, so it outlasts a boot whenever the code does. */
export const endedWithoutLease = ({ folder }: Place): boolean => textIn(join(folder, "exit")).includes("lease");

export function makeRunFolder(place: Pick<Place, "folder">): string {
  const path = runPath(place);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  if (isOwnFolder(path)) return path;
  throw new Error(`${path} belongs to another user; remove it`);
}

/** In a run folder over which a later task has mounted its stable paths. Removing the folder would take those mounts from that task. */
export const keptMarker = ".kept";

function removeRunFolder(path: string): void {
  if (!isOwnFolder(path) || !existsSync(join(path, keptMarker))) return rmSync(path, { recursive: true, force: true });
  for (const name of readdirSync(path)) if (name !== keptMarker) rmSync(join(path, name), { recursive: true, force: true });
}

export function isOwnFolder(path: string): boolean {
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found?.isDirectory() === true && found.uid === process.getuid?.();
}

/** The path of a task's run folder: a private folder in memory. It follows from the task's folder, so a restarted agent finds it again. */
export function runPath({ folder }: Pick<Place, "folder">): string {
  const hasRun = process.getuid?.() === 0 && existsSync("/run") && statfsSync("/run").type === tmpfsMagic;
  return join(hasRun ? "/run" : "/dev/shm", `aether-${hash("sha256", folder).slice(0, 16)}`);
}
