/**
 * A helper's run folder, which is in memory, and the process groups that run in it. The helper is an entrance's proxy, the relay, the DNS
 * proxy or the resolver's stand-in. The path follows from the agent's data folder, so a restarted agent finds the helper again.
 */
import { spawn } from "node:child_process";
import { closeSync, openSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { writeAtomicallySync } from "@aether/system/internal/durable-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import { waitUntil } from "@aether/system/internal/wait";
import { confine, removeCgroup } from "../workloads/runtime/cgroups.ts";
import { isOwnFolder, makeRunFolder, runPath } from "../workloads/runtime/launcher.ts";
import { isAlive, maskedDescriptors, parseProcess, signalGroup, type ProcessId } from "../workloads/runtime/processes.ts";
import { lastWords, toolEnvironment } from "../workloads/runtime/tool.ts";

export type GroupName = "proxy" | "keepalived" | "hashes";

const killMs = 3_000;
const opening = embed(import.meta.url, "./helper-opening.sh");

export class ProxyFolder {
  readonly path: string;
  readonly dataDir: string;
  readonly #place: { readonly folder: string };

  constructor(dataDir: string, name = "entrance") {
    this.dataDir = dataDir;
    this.#place = { folder: join(dataDir, name) };
    this.path = runPath(this.#place);
  }

  get exists(): boolean {
    return isOwnFolder(this.path);
  }

  pathOf = (name: string): string => join(this.path, name);
  read = (name: string): string => (this.exists ? textIn(this.pathOf(name)) : "");
  remove = (name: string): void => rmSync(this.pathOf(name), { force: true });
  leaderOf = (group: GroupName): ProcessId | null => parseProcess(this.read(`${group}.pid`));
  runs = (group: GroupName): boolean => isAlive(this.leaderOf(group));
  lastWordsOf = (group: GroupName): string => lastWords(this.read(`${group}.log`));

  /** The folder is in memory, and HAProxy writes a line for each change of a server. */
  emptyLog = (group: GroupName): void => writeFileSync(this.pathOf(`${group}.log`), "");

  write(name: string, text: string): void {
    writeAtomicallySync(this.pathOf(name), text, { draft: join(makeRunFolder(this.#place), "draft"), mode: 0o600 });
  }

  /** For a file that the agent repairs every few seconds. It is written only if it has changed or was lost. */
  update(name: string, text: string): void {
    if (this.read(name) !== text) this.write(name, text);
  }

  /** Runs a script of `sh` in a session of its own. Nothing of the group may run yet. */
  spawn(group: GroupName, script: string, args: readonly string[]): void {
    const { cgroups, shimCgroup } = confine(this.dataDir, "entrance.guard", null);
    cgroups.forEach(removeCgroup);
    this.write(`aether-${group}`, opening + script);
    this.remove(`${group}.log`);
    const log = openSync(this.pathOf(`${group}.log`), "a", 0o600);
    const child = spawn("/bin/sh", [`./aether-${group}`, shimCgroup, ...args], {
      cwd: this.path,
      env: toolEnvironment(),
      detached: true,
      stdio: ["pipe", "ignore", log, ...maskedDescriptors()],
    });
    closeSync(log);
    child.on("error", () => undefined).unref();
    child.stdin?.on("error", () => undefined);
    try {
      this.write(`${group}.pid`, textIn(`/proc/${child.pid}/stat`));
      child.stdin?.write("\n");
    } finally {
      child.stdin?.end();
    }
  }

  /** Waits so long for the group to end by itself, and then kills it. */
  async end(group: GroupName, graceMs: number): Promise<void> {
    const leader = this.leaderOf(group);
    if (leader === null) return;
    await waitUntil(() => !isAlive(leader), graceMs);
    signalGroup(leader, "SIGKILL");
    if (!(await waitUntil(() => !isAlive(leader), killMs))) throw new Error(`process ${leader.pid} of the ${group} does not end`);
    this.remove(`${group}.pid`);
  }

  /** Ends all, and deletes the folder with its keys. */
  async clear(): Promise<void> {
    await this.releaseAddress();
    await this.end("proxy", 0);
    await this.end("hashes", 0);
    if (this.exists) rmSync(this.path, { recursive: true, force: true });
  }

  /** keepalived hands the virtual address over when it is asked to end. */
  async releaseAddress(): Promise<void> {
    signalGroup(this.leaderOf("keepalived"), "SIGTERM");
    await this.end("keepalived", killMs);
  }
}
