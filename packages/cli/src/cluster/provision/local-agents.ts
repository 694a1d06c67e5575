/** The agents of a local cluster: a process for each one that `cluster scale` asked for, and with `[members] agents` for each member. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { make as redact } from "effect/Redacted";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { RevokeAgent, ShutDownAgent } from "@aether/core/internal/cluster/agent/commands";
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import type { StoredConfiguration } from "@aether/core/internal/config/changes";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { askAgent } from "@aether/node/internal/agent/control";
import { endWorkIn } from "@aether/node/internal/cluster/configuration/agent-folder";
import { withContext } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import type { Journal } from "../../base/home/journal.ts";
import { localAgentProvider, localProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { Failure } from "../../base/terminal/failure.ts";
import {
  absentAgents,
  ignoreOvertaken,
  readAgents,
  refuseLoss,
  retireAgents,
  someNames,
  submitCommand,
  tokenFor,
  untilNone,
  type AgentProvisioner,
  type AgentWork,
} from "./agents.ts";
import { openLocalEntrances } from "./member-entrances.ts";
import { failIfEnded } from "./provision.ts";

/** The caller holds the cluster's lock. */
export class LocalAgents implements AgentProvisioner {
  readonly #work: AgentWork;
  readonly #cluster: string;
  readonly #agentProcesses: CloudProvider;
  readonly #memberProcesses: CloudProvider;
  /** The members that are to have an agent. */
  readonly #members: readonly string[];
  readonly #hasEntrances: boolean;

  constructor(w: AgentWork, { name, identity, configuration }: Journal, folder: ClusterFolder) {
    const nodes = identity?.nodes ?? [];
    // A cluster of machines that was recovered on this computer must not start its workloads here.
    const wasMadeHere = (configuration as StoredConfiguration | null)?.["cloud"]?.["provider"] === "local";
    const roles = memberRolesIn(wasMadeHere ? configuration : null);
    this.#hasEntrances = roles.entrances;
    this.#work = w;
    this.#cluster = name;
    this.#agentProcesses = localAgentProvider(
      name,
      folder,
      nodes.map(({ address }) => agentAddressOf(address)),
    );
    this.#memberProcesses = localProvider(name, folder);
    this.#members = roles.agents ? nodes.map((node) => node.name) : [];
  }

  /** Starts and removes agent processes to match the journal and the cluster's state. Returns the names of those started, once in contact. */
  async reconcile(startedBefore: readonly string[] = []): Promise<readonly string[]> {
    const before = await this.#list();
    if (before.length + this.#members.length === 0) return [];
    const restarted = [...new Set([...startedBefore, ...(await this.startStopped())])];
    const unwanted = before.map(({ name }) => name).filter((name) => isMemberName(name) && !this.#members.includes(name));
    // If members are to lose their agents, refuse to lose a volume or singleton. Otherwise `unwanted` are agents of members that are gone.
    if (this.#members.length === 0) for (const name of unwanted) refuseLoss((await readAgents(this.#work)).get(name));
    // No drain: the duty of a member's agent follows the member's, which would undo it.
    const reason = "its member is to have no agent";
    for (const name of unwanted)
      await submitCommand(this.#work, ShutDownAgent.of(name, { force: true, reason })).catch(ignoreOvertaken);
    const leaving = [...(await readAgents(this.#work)).values()]
      .filter(({ duty }) => duty === "shutting-down")
      .map(({ name }) => name);
    await retireAgents(this.#work, leaving, reason);
    await this.removeLeft();
    const kept = (await this.#list()).map(({ name }) => name);
    const rows = await readAgents(this.#work);
    const down = await this.#downMembers();
    const missing = this.#members.filter((name) => !kept.includes(name) && !down.has(name));
    // An agent that the cluster knows and that has no process here has lost its key. It is revoked, so that a new one can join under its name.
    for (const name of missing.filter((one) => rows.has(one))) await this.#revoke(name);
    await this.add(missing);
    if (this.#hasEntrances) await openLocalEntrances(this.#work, missing);
    const started = restarted.filter((name) => kept.includes(name));
    await this.#awaitContact(started);
    return [...started, ...missing];
  }

  /** Starts those that have joined and do not run. Does not wait for them. One whose folder is gone is revoked instead. */
  async startStopped(): Promise<readonly string[]> {
    const rows = await readAgents(this.#work);
    const stopped = (await this.#list()).filter(
      ({ name, state }) => state !== "running" && state !== "deleting" && rows.get(name)?.standing === "active",
    );
    const withFolder = stopped.filter(({ facts }) => existsSync(String(facts["dataDir"])));
    for (const one of stopped) if (!withFolder.includes(one)) await this.#revoke(one.name);
    const down = await this.#downMembers();
    const startable = withFolder.filter(({ name }) => !down.has(name));
    await sideBySide(startable, ({ id }) => provider(this.#agentProcesses.compute.power(id, "start")));
    return startable.map(({ name }) => name);
  }

  /**
   * Deletes the processes of agents that have left or failed to join. Processes are listed before the rows are read, because a running one
   * may be joining at this moment.
   */
  async removeLeft(): Promise<void> {
    const instances = await this.#list();
    const rows = await readAgents(this.#work);
    const gone = instances.filter(({ name, state }) => {
      const status = rows.get(name)?.standing;
      return status === "expected" ? state !== "running" : status !== "active" || state === "deleting";
    });
    await sideBySide(gone, ({ id }) => provider(this.#agentProcesses.compute.delete(id)));
  }

  async add(names: readonly string[]): Promise<void> {
    const there = new Set((await this.#list()).map(({ name }) => name));
    const missing = names.filter((name) => !there.has(name));
    if (missing.length > 0) this.#work.inform(`starting agents: ${someNames(missing)}`);
    await sideBySide(missing, async (name) => {
      const key = { cluster: this.#cluster, node: name, attempt: 1 };
      const labels = { ...clusterLabels(this.#cluster), [labelKeys.node]: name };
      const userData = redact(await tokenFor(this.#work, name));
      await provider(this.#agentProcesses.compute.ensure({ key, name, address: "", labels, userData }));
    });
    await this.#awaitContact(names);
  }

  #awaitContact(names: readonly string[]): Promise<void> {
    const hint =
      "agents dial each member's port plus 1000, which must be free; their logs are in the cluster's folder, under agents/";
    return untilNone(this.#work, "the agents are in contact", hint, async () => {
      const absent = new Set([...(await absentAgents(this.#work, names)), ...(await this.#unconnected(names))]);
      await failIfEnded(this.#agentProcesses, this.#cluster, absent).catch((error: unknown) => {
        if (!(error instanceof Failure)) throw error;
        throw new Failure(error.code, `agent ${error.message}`, `${error.hint}; to give up its key: aether node revoke NODE`);
      });
      return [...absent].map((name) => `agent ${name}`);
    });
  }

  /** For some seconds after an agent's death its row still says "reachable", so the new process is asked itself. */
  async #unconnected(names: readonly string[]): Promise<readonly string[]> {
    const started = (await this.#list()).filter(({ name, state }) => names.includes(name) && state !== "stopped");
    const answers = await Promise.all(started.map(({ facts }) => askAgent(String(facts["dataDir"]), { t: "status" })));
    return started.filter((_, at) => (answers[at]?.member ?? null) === null).map(({ name }) => name);
  }

  async #revoke(name: string): Promise<void> {
    await submitCommand(this.#work, RevokeAgent.of(name, { reason: "its key is no longer on this computer" }));
  }

  /** Members whose daemon does not run. In a local cluster that simulates a host that is down, so their agents are not started. */
  async #downMembers(): Promise<ReadonlySet<string>> {
    const daemons = await provider(this.#memberProcesses.compute.list(clusterLabels(this.#cluster)));
    return new Set(daemons.filter(({ state }) => state !== "running").map(({ name }) => name));
  }

  #list(): Promise<readonly Instance[]> {
    return provider(this.#agentProcesses.compute.list(clusterLabels(this.#cluster)));
  }
}

/** {@link LocalAgents.reconcile} over a connection of its own. Nothing happens with another provider. */
export async function reconcileLocalAgents(
  context: Context,
  { journal, folder, ...wait }: Omit<AgentWork, "connection"> & { readonly journal: Journal; readonly folder: ClusterFolder },
): Promise<readonly string[]> {
  if (journal.provider !== "local") return [];
  return withContext(context, (connection) => new LocalAgents({ ...wait, connection }, journal, folder).reconcile());
}

/** Starts those that have joined, without asking the cluster: while its slowest member is awaited, a leader would fence silent agents. */
export async function startLocalAgents({ name: cluster, identity }: Journal, folder: ClusterFolder): Promise<readonly string[]> {
  const members = (identity?.nodes ?? []).map(({ address }) => agentAddressOf(address));
  const { compute } = localAgentProvider(cluster, folder, members);
  const stopped = (await provider(compute.list(clusterLabels(cluster)))).filter(
    ({ state, facts }) => (state === "stopped" || state === "failed") && existsSync(join(String(facts["dataDir"]), "agent.json")),
  );
  await sideBySide(stopped, ({ id }) => provider(compute.power(id, "start")));
  return stopped.map(({ name }) => name);
}

/** Resolves with the names of those that ran. */
export async function stopLocalAgents(cluster: string, folder: ClusterFolder): Promise<readonly string[]> {
  const { compute } = localAgentProvider(cluster, folder);
  const running = (await provider(compute.list(clusterLabels(cluster)))).filter(
    ({ state }) => state !== "stopped" && state !== "deleting",
  );
  await sideBySide(running, ({ id }) => provider(compute.power(id, "stop-graceful")));
  return running.map(({ name }) => name);
}

/** Halts the workloads that stopped agents have left running. The agents start them again when they restart. */
export async function haltLocalWorkloads(cluster: string, folder: ClusterFolder): Promise<void> {
  const agents = await provider(localAgentProvider(cluster, folder).compute.list(clusterLabels(cluster)));
  await sideBySide(agents, ({ facts }) => endWorkIn(String(facts["dataDir"]), "halt"));
}

/** Ends the agent of a node that has left, if it has one here, and removes its folder. */
export async function deleteLocalAgent(cluster: string, folder: ClusterFolder, name: string): Promise<void> {
  const { compute } = localAgentProvider(cluster, folder);
  const instance = (await provider(compute.list(clusterLabels(cluster)))).find((one) => one.name === name);
  if (instance !== undefined) await provider(compute.delete(instance.id));
}
