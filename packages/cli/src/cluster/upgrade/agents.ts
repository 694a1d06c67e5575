/**
 * The second half of `aether cluster upgrade`: the agents follow the members, as an operation of the cluster. An operation before it has
 * them stage the release while the members restart.
 */
import { randomBytes } from "node:crypto";
import { versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import type { AgentUpgradeOrder } from "@aether/core/internal/maintenance/agent-upgrade/order";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { isMissedDeadline } from "@aether/node/internal/agent/maintenance/upgrade/trial-evaluator";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { readCarried } from "../../base/placement/read.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readOperation, watchOperation } from "../../maintenance/operation/follow.ts";
import { summaryText } from "../../maintenance/operation/picture.ts";
import { uploadFile } from "../../workloads/artifact/artifacts.ts";
import { someNames } from "../provision/agents.ts";
import { hasAgentsAndWorkloads } from "../old-data/old-cluster.ts";
import { planAgents, type AgentNode, type AgentPlan, type LeftAgent } from "./agent-plan.ts";
import type { Bundle } from "./bundles.ts";

export interface AgentUpgrade {
  readonly shell: Shell;
  readonly connection: Connection;
  readonly progress: Follow;
  /** Of the cluster, before the upgrade. */
  readonly featureLevel: number;
  readonly release: string;
  readonly bundles: readonly Bundle[];
  /** --back: agents may go to an older release. */
  readonly back: boolean;
  readonly withinMs: number;
  /** The digests of the bundles that this command has uploaded as artifacts, by platform. The members and both operations use them. */
  readonly uploaded: Map<string, string>;
}

export type AgentSteps = AgentPlan<AgentNode>;

/** How often the command lets an agent try, the first time included. An operation allows no more. */
const trialsMax = 3;

/** Sorts the agents by how they will be upgraded. It changes nothing. */
export async function findAgentSteps(u: AgentUpgrade): Promise<AgentSteps> {
  const nodes = hasAgentsAndWorkloads(u.featureLevel) && !staysBelowFloor(u) ? await readActiveAgents(u.connection.api) : [];
  const platforms = u.bundles.map(({ release }) => release.platform);
  return planAgents(nodes, { release: u.release, back: u.back, platforms });
}

/** Agents follow only when the cluster has reached the floor. So the way back from below it leaves them as they are. */
const staysBelowFloor = ({ bundles }: AgentUpgrade): boolean =>
  bundles.some(({ release }) => isBelowFloor(release.levels.newest));

/**
 * Orders the agents to fetch, unpack and test the release, and does not wait for them. It restarts none. A failure is ignored, because the
 * members must not depend on agents, and `upgradeAgents` takes the same steps again.
 */
export const stageAgents = (u: AgentUpgrade, nodes: readonly AgentNode[]): Promise<void> =>
  tryAhead(u, nodes, () => startOperation(u, nodes, { stageOnly: true }));

/** Uploads the agents' bundles before the members stage, so that those take the same copy. A failure is ignored for the same reason. */
export const uploadAhead = (u: AgentUpgrade, nodes: readonly AgentNode[]): Promise<void> =>
  tryAhead(u, nodes, () => uploadBundles(u, nodes));

async function tryAhead(u: AgentUpgrade, nodes: readonly AgentNode[], work: () => Promise<unknown>): Promise<void> {
  // An agent that goes back has kept the old release.
  if (nodes.length === 0 || u.back || isBelowFloor(u.featureLevel)) return;
  try {
    await work();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
}

/** For a release that has failed at a member. The operation would go on fetching it, and keep other operations from its nodes. */
export async function cancelStaging(u: AgentUpgrade): Promise<void> {
  const open = isBelowFloor(u.featureLevel) ? null : await findOpenOperation(u);
  if (open?.stageOnly === true) await cancelOperation(u, open.id);
}

/** Resolves with the agents that keep their version, and with the id of the operation, if there was one. */
export async function upgradeAgents(
  u: AgentUpgrade,
): Promise<{ readonly left: readonly LeftAgent[]; readonly operation: string | null }> {
  const resumed = staysBelowFloor(u) ? null : await settleOpenOperation(u);
  const { ordered, left } = await findAgentSteps(u);
  if (ordered.length === 0) return { left, operation: resumed };
  const operation = await startOperation(u, ordered);
  await followUpgrade(u, operation);
  return { left, operation };
}

async function startOperation(
  u: AgentUpgrade,
  nodes: readonly AgentNode[],
  extent: Pick<AgentUpgradeOrder, "stageOnly"> = {},
): Promise<string> {
  const id = randomBytes(4).toString("hex");
  const { release, back: allowOlder, withinMs } = u;
  const bundles = await uploadBundles(u, nodes);
  const body = { release, bundles, allowOlder, withinMs, nodes: nodes.map(({ name }) => name), ...extent };
  await clientOf(u.connection.api).agentUpgrades.start(id, once({ body }));
  return id;
}

/**
 * Follows an open operation to this release, which an interrupted command has left. Cancels one to another release, and one that only
 * stages: the first trial need not wait for the slowest agent, and the agents keep what they have fetched and unpacked.
 */
async function settleOpenOperation(u: AgentUpgrade): Promise<string | null> {
  const open = await findOpenOperation(u);
  if (open === null) return null;
  if (open.release === u.release && open.stageOnly !== true) return followUpgrade(u, open.id).then(() => open.id);
  u.progress.end();
  await cancelOperation(u, open.id);
  await watchOperation(u.connection.api, open.id, u.shell);
  return null;
}

async function findOpenOperation(u: AgentUpgrade): Promise<(AgentUpgradeOrder & { readonly id: string }) | null> {
  const { api } = u.connection;
  const { operation } = await clientOf(api).agentUpgrades.versions({ query: { version: versionOf(u.release) } });
  if (operation === null) return null;
  const { spec } = await readOperation(api, operation.id, 1);
  return { ...(spec as AgentUpgradeOrder), id: operation.id };
}

async function cancelOperation({ connection }: AgentUpgrade, id: string): Promise<void> {
  try {
    await clientOf(connection.api).operations.cancel(id);
  } catch (error) {
    // A conflict means that the operation has completed meanwhile.
    if (!(error instanceof Failure) || error.reason !== "conflict") throw error;
  }
}

/** Follows the operation to its end. Agents that have only missed a deadline try again, unless that is a risk to their node's work. */
async function followUpgrade({ connection, shell, progress }: AgentUpgrade, id: string): Promise<void> {
  progress.end();
  let ended = await watchOperation(connection.api, id, shell);
  for (let late = findLateAgents(ended); late.length > 0; late = findLateAgents(ended)) {
    await requireHarmlessRetry(connection.api, ended, late);
    shell.err(`${someNames(late)}: the new agent missed a deadline (a busy machine, or a faulty release); trying again\n`);
    await clientOf(connection.api).operations.resume(id, once({ body: { failed: "retry" } as const }));
    ended = await watchOperation(connection.api, id, shell);
  }
  if (ended.state === "completed") return;
  const hint = `see: aether operation show ${id}; then run this again, or end the upgrade: aether cluster upgrade --back`;
  throw new Failure(exit.failed, summaryText(ended), hint);
}

/** The agents that have stopped the operation, if each runs its old release again, has only missed a deadline, and has a trial left. */
function findLateAgents({ state, counts, targets }: OperationAnswer): readonly string[] {
  if (state !== "rolled-back" || counts.failed > 0) return [];
  const late = targets.filter((one) => one.state === "rolled-back" && isMissedDeadline(one.why) && one.retries + 1 < trialsMax);
  return late.length === counts["rolled-back"] ? late.map(({ node }) => node) : [];
}

/**
 * A missed deadline can leave the old agent as little as 5 s to renew its lease. On a machine that is too busy for that, every further trial
 * would stop the singletons again. The cluster does not show whether a virtual address has moved meanwhile, so its node gets no second trial.
 */
async function requireHarmlessRetry(api: Api, operation: OperationAnswer, late: readonly string[]): Promise<void> {
  const refusal = (node: string, risk: string): Failure => {
    const remedy = `if the machine is busy: aether node drain ${node} --keep-volumes; then run this again`;
    const hint = `${remedy}. See: aether operation show ${operation.id}`;
    return new Failure(exit.failed, `${summaryText(operation)}; ${node} does not try again, because ${risk}`, hint);
  };
  const { entrances } = await clientOf(api).entrances.list();
  for (const node of late) {
    const hasVirtualAddress = entrances.some((entrance) => entrance.node === node && entrance.settings.virtual !== undefined);
    if (hasVirtualAddress) throw refusal(node, "it could lose its virtual address");
    const { instances } = await readCarried(api, node);
    const singletons = instances.filter(({ whenCutOff }) => whenCutOff === "stop");
    const disturbed = singletons.find(({ state, since }) => state !== "running" || since >= operation.requested.at);
    if (disturbed !== undefined) throw refusal(node, `the trial may have stopped its singleton ${disturbed.name}`);
  }
}

async function uploadBundles(u: AgentUpgrade, nodes: readonly AgentNode[]) {
  const platforms = new Set(nodes.map(({ agent }) => agent?.release?.platform));
  const { uploaded } = u;
  for (const { release, archive } of u.bundles) {
    if (!platforms.has(release.platform) || uploaded.has(release.platform)) continue;
    const { file } = await archive();
    u.progress.end();
    const naming = { name: `aether-${release.platform}`, temporary: true };
    uploaded.set(release.platform, (await uploadFile(u.connection, u.shell, file, naming)).digest);
  }
  return [...uploaded].map(([platform, digest]) => ({ platform, digest }));
}

/** One line with its newline. Empty if no agent is upgraded. */
export function renderAgentSteps({ ordered }: AgentSteps): string {
  if (ordered.length === 0) return "";
  return `${counted(ordered.length, "agent")} in waves, each on trial: ${someNames(ordered.map(({ name }) => name))}\n`;
}

/** Names the agents that keep their version, grouped by reason and next step. Empty if there are none. */
export const renderLeftAgents = (left: readonly LeftAgent[]): string =>
  [...Map.groupBy(left, ({ why, next }) => `${why}\n  next: ${next}\n`)]
    .map(
      ([text, agents]) =>
        `not upgraded: the agent of ${agents.map(({ node, version }) => `${node} (${printable(version)})`).join(", ")}: ${text}`,
    )
    .join("");
