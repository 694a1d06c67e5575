/** The power of a local cluster's node: its member's daemon, its agent, and all that they run. */
import { X509Certificate } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { exclusively } from "@aether/cloud/internal/local/exclusive";
import { powerInstance, processOfInstance, type InstanceOptions } from "@aether/cloud/internal/local/instance";
import { agentFoldersOf, memberRegistryOf } from "@aether/cloud/internal/local/layout";
import { readRecord, recordPath, type InstanceRecord } from "@aether/cloud/internal/local/registry";
import { readLockHolder } from "@aether/system/internal/lock";
import { DeadmanProcess } from "../../agent/fencing/deadman/deadman-process.ts";
import { lockName } from "../../agent/folder.ts";
import { keyDigest } from "../../agent/link/keys.ts";
import { allProcesses, cutWork, killUntilNone, wordsOf, workIn } from "../../agent/workloads/runtime/cut-power.ts";
import { endService } from "../../agent/workloads/runtime/cgroups.ts";
import { isAlive, signalGroup } from "../../agent/workloads/runtime/processes.ts";
import { agentFolder } from "../../cluster/configuration/agent-folder.ts";
import { agentNodeOptions, daemonNodeOptions } from "../../base/process/node-options.ts";
import type { PowerReading, FenceDevice } from "../devices/fence-device.ts";

export interface LocalNode {
  /** The cluster's folder, and that of its members' folders. */
  readonly root: string;
  readonly nodesDir: string;
  readonly name: string;
  readonly isMember: boolean;
  /** The key digest of the node's agent; null if it has none. */
  readonly key: string | null;
  /** An agent that somebody has just started gets this long to speak, before the switch is read. */
  readonly bootMs: number;
}

type Part = "member" | "agent";

/** Rejects if the agent in the node's folder has another key than the cluster knows: the switch would then stop the wrong processes. */
export async function openLocalFenceDevice(node: LocalNode, signal: AbortSignal): Promise<FenceDevice> {
  const { name, key, root, bootMs } = node;
  if (key !== null) {
    const identity = await agentFolder(dataDirOf(node)).readIdentity();
    if (identity === null || keyDigest(new X509Certificate(identity.certificate).publicKey) !== key)
      throw new Error(`the agent of ${name} is not the one in ${dataDirOf(node)}, so its processes cannot be found`);
    const { registryDir } = agentFoldersOf(root);
    // The provider writes its record when it starts the agent, so the file's age tells how much of `bootMs` has passed.
    if ((await readRecord(registryDir, name))?.power !== "off") {
      const ageMs = Math.max(0, Date.now() - statSync(recordPath(registryDir, name)).mtimeMs);
      if (ageMs < bootMs) await sleep(bootMs - ageMs, null, { signal });
    }
  }
  return new LocalFenceDevice(node, signal);
}

const dataDirOf = ({ root, name }: LocalNode): string => join(agentFoldersOf(root).nodesDir, name, "data");

class LocalFenceDevice implements FenceDevice {
  readonly #node: LocalNode;
  readonly #signal: AbortSignal;
  readonly #dataDir: string;
  /** In the order of a start. */
  readonly #parts: readonly Part[];

  constructor(node: LocalNode, signal: AbortSignal) {
    this.#node = node;
    this.#signal = signal;
    this.#dataDir = dataDirOf(node);
    this.#parts = [...(node.isMember ? ["member" as const] : []), ...(node.key === null ? [] : ["agent" as const])];
  }

  /** The power is "off" only when nothing of the node runs: no daemon, helper, deadman or workload. */
  async read(): Promise<PowerReading> {
    const running: string[] = [];
    // A node that lacks one of its daemons counts as "changing", so that an order to switch it on is not skipped.
    let power: PowerReading["power"] = "on";
    for (const part of this.#parts) {
      const record = await this.#record(part);
      // Somebody may have started the agent by hand.
      const holder = part === "agent" ? await readLockHolder(join(this.#dataDir, lockName)) : null;
      const daemon = processOfInstance(this.#options(part), record) ?? holder;
      if (daemon === null) power = "changing";
      if (daemon !== null) running.push(`its ${part} (pid ${daemon.pid})`);
      else if (this.#helpers(part, record).length > 0) running.push(`a helper of its ${part}`);
    }
    if (isAlive(new DeadmanProcess(this.#dataDir).id)) running.push("its deadman");
    // `unconfined` counts the workloads without a cgroup, for whose end the evidence is weaker.
    const { processes, unconfined } = workIn(this.#dataDir);
    if (processes.length > 0) running.push(`${processes.length} of its workloads' processes`);
    if (running.length > 0) return { power, evidence: `this computer runs ${running.join(", ")}` };
    const work =
      unconfined === 0
        ? "its workloads' cgroups are empty"
        : "/proc shows no process of its workloads by session, parent or AETHER_MARK (they have no cgroups)";
    return { power: "off", evidence: `its daemons are gone, and ${work}` };
  }

  /** The member goes off last, because it may be this process. */
  async set(action: "on" | "off" | "reset"): Promise<void> {
    this.#signal.throwIfAborted();
    const parts = this.#parts;
    if (action !== "on") for (const part of parts.toReversed()) await this.#locked(part, (record) => this.#kill(part, record));
    if (action !== "off")
      for (const part of parts) await this.#locked(part, (record) => powerInstance(this.#options(part, record), record, "start"));
  }

  close = (): Promise<void> => Promise.resolve();

  async #kill(part: Part, record: InstanceRecord): Promise<void> {
    await powerInstance(this.#options(part), record, "stop-hard");
    await killUntilNone(() => this.#helpers(part, record));
    if (part === "agent") await agentFolder(this.#dataDir).locked(() => this.#killWork());
  }

  async #killWork(): Promise<void> {
    await cutWork(this.#dataDir);
    const deadman = new DeadmanProcess(this.#dataDir);
    // One that feeds a watchdog must disarm it, or the whole computer would be reset.
    if (deadman.watchdog === null && isAlive(deadman.id)) signalGroup(deadman.id, "SIGKILL");
    await deadman.dismiss();
    endService(this.#dataDir);
  }

  /** What a daemon has started for itself, such as a release on trial. */
  #helpers(part: Part, { id, name }: InstanceRecord) {
    const config = join(this.#node.nodesDir, name, "node.json");
    return allProcesses().filter(({ pid }) => {
      const environment = wordsOf(pid, "environ");
      if (environment.includes(`AETHER_INSTANCE=${id}`)) return true;
      return part === "member" && environment.includes("AETHER_TRIAL=1") && wordsOf(pid, "cmdline").includes(config);
    });
  }

  /** Runs `act` under the provider's lock on this daemon's power, with a record that is read under that lock. */
  #locked(part: Part, act: (record: InstanceRecord) => Promise<void>): Promise<void> {
    return exclusively(this.#options(part).registryDir, this.#node.name, "power", async () => act(await this.#record(part)));
  }

  async #record(part: Part): Promise<InstanceRecord> {
    const { registryDir } = this.#options(part);
    const record = await readRecord(registryDir, this.#node.name);
    if (record === null) throw new Error(`the local provider has no record of ${part} ${this.#node.name} in ${registryDir}`);
    return record;
  }

  /**
   * A daemon restarts with the program that it ran last, if that still exists. This member's own program is only the fallback: it may be a
   * release that the next upgrade removes.
   */
  #options(part: Part, record?: InstanceRecord): InstanceOptions {
    const { root, nodesDir } = this.#node;
    const last = record?.program;
    const isThere = last !== undefined && existsSync(last.node) && existsSync(last.entry);
    const program = isThere ? last : { node: process.execPath, entry: process.argv[1] ?? "" };
    const daemon = { ...program, nodeOptions: part === "member" ? daemonNodeOptions : agentNodeOptions };
    const folders =
      part === "member" ? { registryDir: memberRegistryOf(root), nodesDir } : { ...agentFoldersOf(root), agentsJoin: [] };
    return { ...folders, daemon, graceMs: 10_000 };
  }
}
