/**
 * The deadman's process and its folder in memory. The path follows from the agent's data folder, so a restarted agent finds it again.
 * The deadman is a shell script (deadman.sh). The agent and the script talk through files, which docs/internals/fencing.md lists. The
 * main ones are `lease`, with the end of the lease; `pid`; and `ready`, in which the deadman names itself while it takes new runs.
 */
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { setPriority } from "node:os";
import { join } from "node:path";
import { writeAtomicallySync } from "@aether/system/internal/durable-file";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { waitUntil } from "@aether/system/internal/wait";
import { confine, removeCgroup } from "../../workloads/runtime/cgroups.ts";
import { isOwnFolder, makeRunFolder, runPath } from "../../workloads/runtime/launcher.ts";
import { isAlive, maskedDescriptors, parseProcess, signalGroup, type ProcessId } from "../../workloads/runtime/processes.ts";
import { systemPath } from "../../workloads/runtime/shim.ts";
import { deadmanScript } from "./script.ts";
import type { Watchdog } from "./watchdog.ts";

const patienceMs = 5_000;

export class DeadmanProcess {
  readonly path: string;
  readonly #dataDir: string;
  readonly #place: { readonly folder: string };

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    this.#place = { folder: join(dataDir, "deadman") };
    this.path = runPath(this.#place);
  }

  /** The pid and start time of the last deadman, which may have been killed since. Null if there was none, or if it has exited by itself. */
  get id(): ProcessId | null {
    return parseProcess(this.read("pid"));
  }

  /** The watchdog that the deadman was started with. */
  get watchdog(): Watchdog | null {
    return JSON.parse(this.read("watchdog") || "null") as Watchdog | null;
  }

  get exists(): boolean {
    return isOwnFolder(this.path);
  }

  /** The ids of the tasks that have a cover: a file that tells the deadman how to end a run of a singleton. */
  get covered(): readonly string[] {
    return namesIn(this.path, /\.cover$/).map((name) => name.slice(0, -".cover".length));
  }

  read = (name: string): string => (this.exists ? textIn(join(this.path, name)) : "");
  remove = (name: string): void => rmSync(join(this.path, name), { force: true });

  write(name: string, text: string): void {
    writeAtomicallySync(join(this.path, name), text, { draft: join(makeRunFolder(this.#place), "draft") });
  }

  /** Starts the deadman, or continues one that was stopped by a signal, and returns whether it is ready for new runs. Write `lease` first. */
  async ensure(watchdog: Watchdog | null): Promise<boolean> {
    if (isAlive(this.id)) signalGroup(this.id, "SIGCONT");
    else this.#spawn(watchdog);
    const { id } = this;
    const isReady = (): boolean => this.read("ready") === `${id?.pid} ${id?.start}\n`;
    await waitUntil(() => isReady() || !isAlive(id), patienceMs);
    return isReady();
  }

  /**
   * Asks the deadman to exit; it stays while anything that it covers runs. A deadman that was killed has left the watchdog armed, so a new one
   * is started first, which disarms it on exit.
   */
  async dismiss(): Promise<void> {
    if (this.id !== null && (isAlive(this.id) || this.watchdog !== null)) await this.ensure(this.watchdog);
    const { id } = this;
    if (isAlive(id)) signalGroup(id, "SIGTERM");
    await waitUntil(() => !isAlive(id), patienceMs);
    if (!isAlive(id) && this.exists) rmSync(this.path, { recursive: true, force: true });
  }

  #spawn(watchdog: Watchdog | null): void {
    this.write("watchdog", JSON.stringify(watchdog));
    const { cgroups, shimCgroup } = confine(this.#dataDir, "deadman", null);
    cgroups.forEach(removeCgroup);
    this.write("aether-deadman", deadmanScript);
    const child = spawn("/bin/sh", ["./aether-deadman", watchdog?.device ?? "", shimCgroup], {
      cwd: this.path,
      env: { PATH: `${systemPath}:${process.env["PATH"] ?? "/bin"}` },
      detached: true,
      stdio: ["pipe", "ignore", "ignore", ...maskedDescriptors()],
    });
    child.on("error", () => undefined).unref();
    child.stdin?.on("error", () => undefined);
    try {
      const stat = textIn(`/proc/${child.pid}/stat`);
      const id = parseProcess(stat);
      if (id === null) throw new Error("/bin/sh does not start");
      this.write("pid", stat);
      // The script waits for this line. So no deadman acts before its pid is recorded.
      child.stdin?.write(`${id.pid} ${id.start}\n`);
      raisePriority(id.pid);
    } finally {
      child.stdin?.end();
    }
  }
}

function raisePriority(pid: number): void {
  try {
    setPriority(pid, -20);
  } catch {
    // Only root may.
  }
}
