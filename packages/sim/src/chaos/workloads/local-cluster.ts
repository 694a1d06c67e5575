/** A cluster that the shipped command has bootstrapped on this computer, so that the local provider's fences are real. */
import { randomUUID } from "node:crypto";
import { cpSync, existsSync, globSync, mkdtempSync, readlinkSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { runPromise } from "effect/Effect";
import { builtCommand } from "@aether/cli/internal/testing/built-command";
import { currentClient } from "@aether/cli/internal/testing/many-settings";
import { Operator } from "@aether/cli/internal/testing/operator";
import { makeLocalProvider } from "@aether/cloud/internal/local";
import type { InstanceRecord } from "@aether/cloud/internal/local/registry";
import type { InstanceId } from "@aether/cloud/internal/contract/provider";
import type { Command } from "@aether/core/internal/kernel/command";
import { DeadmanProcess } from "@aether/node/internal/agent/fencing/deadman/deadman-process";
import { sendSignal } from "@aether/node/internal/agent/workloads/runtime/processes";
import { openHttpClient, type HttpClient } from "@aether/node/internal/cluster/client/http-client";
import { agentNodeOptions, daemonNodeOptions } from "@aether/node/internal/base/process/node-options";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { awaitEnd, isAlive, signalProcess } from "@aether/system/internal/process-table";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { makeStream } from "../../world/stream.ts";
import { FeedWatcher } from "../feed-watcher.ts";

export interface Daemon {
  readonly role: "member" | "agent";
  readonly node: string;
}

/** `at`: when this process saw it, by `performance.now()`. */
export interface SeenEvent {
  readonly type: string;
  readonly id: string;
  readonly at: number;
  readonly [field: string]: unknown;
}

export const memberNames = ["n1", "n2", "n3"];
/** For anything that a healthy cluster does in seconds. */
export const patienceMs = 180_000;

const clusterFile = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const roles = {
  member: { registry: "instances", folder: "nodes", options: daemonNodeOptions },
  agent: { registry: "agent-instances", folder: "agents", options: agentNodeOptions },
} as const;

export class LocalCluster {
  readonly #operator = new Operator("chaos", clusterFile);
  readonly folder = this.#operator.folder;
  readonly #events: SeenEvent[] = [];
  readonly #killed = new Set<number>();
  /** The starts that are under way, by the daemon's folder, so that two callers share one. */
  readonly #starts = new Map<string, Promise<void>>();
  #client: HttpClient | undefined;
  #watcher: FeedWatcher | undefined;
  #stopped: Promise<void> | undefined;

  /** Three members with their agents, and the agents a1, a2 … */
  async form(agents: number): Promise<void> {
    await this.#aether("cluster", "bootstrap", "--config", this.#operator.file);
    await this.#aether("cluster", "scale", "--agents", String(agents));
    const access = await currentClient(this.#operator.home);
    this.#client = openHttpClient({ ...access, timeoutMs: 5_000 });
    this.#watcher = new FeedWatcher({ ...access, name: "events", stream: makeStream(1, "events") });
  }

  get daemons(): readonly Daemon[] {
    return (["member", "agent"] as const).flatMap((role) => this.#records(role).map(({ name }) => ({ role, node: name })));
  }

  get events(): readonly SeenEvent[] {
    for (const { events, at } of this.#watcher?.seen.splice(0) ?? [])
      for (const event of events) this.#events.push({ ...(event as SeenEvent), at });
    return this.#events;
  }

  /** The member at which events are read may be stopped or cut off. */
  watchElsewhere(): void {
    this.#watcher?.move();
  }

  recordOf = ({ role, node }: Daemon): InstanceRecord => this.#records(role).find(({ name }) => name === node)!;
  folderOf = ({ role, node }: Daemon): string => join(this.#operator.clusterFolder, roles[role].folder, node);

  submit = (command: Command): Promise<unknown> => this.#call("POST", "/v1/commands", command);
  read = async <T>(path: string): Promise<T> => (await this.#call("GET", path)) as T;

  leader = (): Promise<string> =>
    eventually("a leader", patienceMs, async () => {
      const node = (await this.read<{ leader: { node: string } | null }>("/v1/member")).leader?.node;
      return node !== undefined && this.pidOf({ role: "member", node }) !== undefined ? node : undefined;
    });

  pidOf(daemon: Daemon): number | undefined {
    const { process } = this.recordOf(daemon);
    return process !== null && isAlive(process) ? process.pid : undefined;
  }

  /** It has ended, and neither its provider nor this process has ended it. */
  hasCrashed(daemon: Daemon): boolean {
    const { process } = this.recordOf(daemon);
    if (process === null || this.#killed.has(process.pid) || isAlive(process)) return false;
    // The record is read again, because the provider may have stopped or restarted the daemon since the first reading.
    const now = this.recordOf(daemon);
    return now.power === "on" && now.process?.pid === process.pid;
  }

  /** The pids of the node's deadman, and with `all` also of its agent, its workloads and their shims (the processes that watch them). */
  processesOf(node: string, which: "deadman" | "all"): readonly number[] {
    const agent = { role: "agent", node } as const;
    const deadman = processesIn(new DeadmanProcess(join(this.folderOf(agent), "data")).path);
    return [...deadman, ...(which === "all" ? processesIn(this.folderOf(agent)) : [])];
  }

  async kill(daemon: Daemon): Promise<void> {
    const { process } = this.recordOf(daemon);
    if (process === null || !signalProcess(process, "SIGKILL")) return;
    this.#killed.add(process.pid);
    await awaitEnd(process, patienceMs);
  }

  /** Does nothing while it runs. `options` are for Node. An agent that was started here outlives its member. */
  start(daemon: Daemon, options: readonly string[] = []): Promise<void> {
    const key = this.folderOf(daemon);
    const role = roles[daemon.role];
    const { id, cluster } = this.recordOf(daemon);
    if (this.#stopped !== undefined || this.pidOf(daemon) !== undefined) return Promise.resolve();
    const { compute } = makeLocalProvider({
      cluster,
      registryDir: join(this.#operator.clusterFolder, role.registry),
      nodesDir: dirname(key),
      daemon: { node: process.execPath, nodeOptions: [...role.options, ...options], entry: join(builtCommand, "../aetherd.js") },
      graceMs: patienceMs,
      ...(daemon.role === "agent" && { agentsJoin: this.#records("member").map(({ address }) => address) }),
    });
    const start =
      this.#starts.get(key) ?? runPromise(compute.power(id as InstanceId, "start")).finally(() => this.#starts.delete(key));
    this.#starts.set(key, start);
    return start;
  }

  /** Copies all logs into a new folder. */
  keepLogs(): string {
    const kept = mkdtempSync(join(tmpdir(), "aether-chaos-"));
    for (const file of globSync("**/*.log", { cwd: this.folder })) cpSync(join(this.folder, file), join(kept, file));
    return kept;
  }

  /** Ends every process, and removes the folder. */
  stop = (): Promise<void> => (this.#stopped ??= this.#stop());

  async #stop(): Promise<void> {
    this.#client?.close();
    await Promise.allSettled([this.#watcher?.stop(), ...this.#starts.values()]);
    await eventually("all processes have ended", patienceMs, () => {
      const left = [
        ...processesIn(this.folder),
        ...this.#records("agent").flatMap(({ name }) => this.processesOf(name, "deadman")),
      ];
      for (const pid of left) sendSignal(pid, "SIGKILL");
      return left.length === 0 || undefined;
    });
    await this.#operator.dispose();
  }

  #records(role: Daemon["role"]): readonly InstanceRecord[] {
    return this.#operator.instances(roles[role].registry);
  }

  async #aether(...words: readonly string[]): Promise<void> {
    const { code, stderr } = await this.#operator.run(...words);
    if (code !== 0) throw new Error(`aether ${words.join(" ")}: ${stderr}`);
  }

  /** Repeats the call, with the same idempotency key, until it succeeds, is refused as invalid, or the cluster is stopped. */
  async #call(method: "GET" | "POST", path: string, body?: Command): Promise<unknown> {
    const call = body && { body, idempotencyKey: randomUUID() };
    const answer = await eventually(`${method} ${path}`, patienceMs, async () => {
      const tried = await this.#client!.call(method, path, call);
      if (tried.ok || tried.rejection.reason === "invalid" || this.#stopped !== undefined) return tried;
      throw new Error(tried.rejection.message);
    });
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.rejection.message}`);
    return answer.body;
  }
}

/** A deadman and a workload have no record at the provider. They are known by their working folder; a shell at a terminal is spared. */
function processesIn(folder: string): readonly number[] {
  if (!existsSync(folder)) return [];
  const below = `${realpathSync(folder)}/`;
  return namesIn("/proc", /^\d+$/)
    .map(Number)
    .filter((pid) => `${readWorkingFolder(pid)}/`.startsWith(below) && !textIn(`/proc/${pid}/environ`).includes("TERM="));
}

function readWorkingFolder(pid: number): string {
  try {
    return readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return "";
  }
}
