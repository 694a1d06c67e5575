/**
 * Commands that outlive the agent, as workloads do: its unit has `KillMode=process`. Each has a folder with the files `pid`, `output` and,
 * at its end, `exit`. The folders are of one boot, because a process's number and start time name it only within one.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { mkdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { ifMissing, listFolder, readIfThere, writeAtomically } from "@aether/system/internal/durable-file";
import { waitUntil } from "@aether/system/internal/wait";
import { isAlive, maskedDescriptors, processOf, signalGroup, type ProcessId } from "../../workloads/runtime/processes.ts";
import { systemPath } from "../../workloads/runtime/shim.ts";
import type { Command } from "./driver.ts";

const outputBytesMax = 16_384;

const script = embed(import.meta.url, "./detached.sh");

/** NixOS has its programs in the last folder. */
export const commandEnvironment = (more: Command["environment"] = {}): Record<string, string> => ({
  PATH: `${systemPath}:${process.env["PATH"] ?? "/bin"}:/run/current-system/sw/bin`,
  LC_ALL: "C.UTF-8",
  ...more,
});

export class DetachedCommands {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  async run(name: string, command: Command, signal: AbortSignal): Promise<{ code: number | null; output: string }> {
    signal.throwIfAborted();
    await this.start(name, command);
    return this.wait(name, signal);
  }

  /** Does nothing while a command of this name runs. */
  async start(name: string, { words, environment }: Command): Promise<void> {
    if (isAlive(await this.#processOf(name))) return;
    const folder = join(this.folder, name);
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const child = spawn("/bin/sh", ["-c", script, folder, ...words], {
      cwd: "/",
      env: commandEnvironment(environment),
      detached: true,
      stdio: ["pipe", "ignore", "ignore", ...maskedDescriptors()],
    });
    await once(child, "spawn");
    child.unref();
    child.stdin?.on("error", () => undefined);
    try {
      await writeAtomically(join(folder, "pid"), `${child.pid} ${processOf(child.pid ?? 0)?.start}\n`);
      await new Promise((resolve) => child.stdin?.write("go\n", resolve));
    } finally {
      child.stdin?.destroy();
    }
  }

  async wait(name: string, signal: AbortSignal): Promise<{ code: number | null; output: string }> {
    const leader = await this.#processOf(name);
    await waitUntil(() => !isAlive(leader), Infinity, { signal });
    const code = Number.parseInt((await readIfThere(join(this.folder, name, "exit"))) ?? "", 10);
    return { code: Number.isNaN(code) ? null : code, output: await readEnd(join(this.folder, name, "output")) };
  }

  async kill(name: string): Promise<void> {
    const leader = await this.#processOf(name);
    if (isAlive(leader)) signalGroup(leader, "SIGKILL");
    await this.wait(name, AbortSignal.timeout(10_000));
  }

  async killAll(): Promise<void> {
    for (const name of await listFolder(this.folder)) await this.kill(name);
  }

  async #processOf(name: string): Promise<ProcessId | null> {
    const [pid, start] = ((await readIfThere(join(this.folder, name, "pid"))) ?? "").split(" ").map(Number);
    return pid === undefined || start === undefined ? null : { pid, start };
  }
}

/** Empty for a missing file. */
export async function readEnd(file: string): Promise<string> {
  const found = await stat(file).catch(ifMissing(null));
  return found === null ? "" : text(createReadStream(file, { start: Math.max(0, found.size - outputBytesMax) }));
}
