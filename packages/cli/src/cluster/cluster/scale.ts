/**
 * `aether cluster scale`. The desired size is committed first; then this command makes it so, one node at a time, from what it finds:
 * a run that was interrupted is finished by the next one, and a run with nothing to do changes nothing.
 */
import { ForgetNode } from "@aether/core/internal/cluster/member/commands";
import { randomUUID } from "node:crypto";
import { sizeMax } from "@aether/core/internal/kernel/grammar";
import { connect } from "../../base/context/connection.ts";
import { clientOf, type NodeAnswer } from "../../base/context/api.ts";
import { confirmDrain } from "../../base/placement/drain-plan.ts";
import { drain } from "../../base/members/drain.ts";
import { shutDown } from "../node/shutdown.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Machines } from "../provision/machines.ts";
import { presentNodes, type Scaling } from "../provision/scaling.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { byNodeName, viewCluster } from "../../base/members/members.ts";
import { readAgents, refuseLoss, someNames } from "../provision/agents.ts";
import { checkAgentCount, lostText, scaleAgents, type AgentChanges } from "./scale-agents.ts";
import { findMachines } from "../machines/machines-of.ts";

const nodeWaitMs = 120_000;
/** A machine takes a minute or two until it runs, and as long to install what it needs. */
const machineWaitMs = 600_000;

export const run: Run = async (call, shell) => {
  if (call.integer("members") !== undefined && call.integer("nodes") !== undefined)
    throw usage("--members and --nodes mean the same", "give one of them");
  const size = call.integer("members") ?? call.integer("nodes");
  const count = call.integer("agents");
  if (size === undefined && count === undefined)
    throw usage("--members or --agents is required", "for example: aether cluster scale --members 5");
  const pool = call.text("pool");
  if (pool !== undefined && count === undefined)
    throw usage("--pool needs --agents", "for example: aether cluster scale --agents 2 --pool batch");
  if (size !== undefined && (size < 1 || size > sizeMax)) {
    throw usage(
      `--members ${size}: a number from 1 to ${sizeMax} is expected`,
      "3 survive the loss of one, 5 of two, 7 of three",
    );
  }
  const connection = await connect(call, shell);
  const { name } = connection.context.cluster;
  const { machines, journal, folder } = await findMachines(shell, connection);
  const isLocal = journal?.provider === "local";
  if (journal?.hosts === undefined && call.texts("host").length > 0) throw usage("--host is for provider hosts", "leave it out");
  if (isLocal && call.texts("ignore-check").length > 0)
    throw usage("--ignore-check is for provider hosts and for clouds", "leave it out");
  const progress = follow(shell);
  const withinMs = call.duration("timeout") ?? (isLocal ? nodeWaitMs : machineWaitMs);
  const scaling: Scaling = { shell, connection, journal, folder, withinMs, inform: progress.inform };
  const work = async (): Promise<{ members?: Changes & { size: number }; agents?: AgentChanges }> => {
    const ofMembers = async () =>
      size === undefined ? {} : { members: { size, ...(await scaleMembers(scaling, machines, call, size)) } };
    if (count === undefined) return ofMembers();
    // Agents that go free their hosts for members; those that come dial the members that stay.
    const agentsNow = await checkAgentCount(scaling, count, pool);
    return count < agentsNow
      ? { agents: await scaleAgents(scaling, machines, call, count), ...(await ofMembers()) }
      : { ...(await ofMembers()), agents: await scaleAgents(scaling, machines, call, count) };
  };
  // The lock guards this computer's record of the cluster. Without one all that is changed is in the log.
  const { members, agents } = journal === null ? await work() : await withClusterLock(folder, "cluster scale", work);
  connection.close();
  progress.end();
  const owner = pool === undefined ? name : `pool ${pool}`;
  const lines = [
    ...(members === undefined ? [] : [summary(name, counted(members.size, "node"), members)]),
    ...(agents === undefined ? [] : [summary(owner, counted(agents.count, "agent"), agents) + lostText(agents)]),
  ];
  printResult(call, shell, { name, ...members, agents, pool }, lines.join("\n"));
  return exit.done;
};

interface Changes {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

function summary(name: string, total: string, { added, removed }: Changes): string {
  if (added.length + removed.length === 0) return `${name} has ${total} already`;
  const parts = [
    added.length === 0 ? "" : `added ${someNames(added)}`,
    removed.length === 0 ? "" : `removed ${someNames(removed)}`,
  ];
  return `${name} has ${total}: ${parts.filter((part) => part !== "").join("; ")}`;
}

async function scaleMembers(s: Scaling, machines: Machines, call: Invocation, size: number): Promise<Changes> {
  await refuseLosses(s, size);
  await confirmDrain(s.connection.api, s.shell, namesBeyondSize(await presentNodes(s), size), { yes: call.switched("yes") });
  const provisioner = await machines.prepareMembers(s, call, size);
  const request = { body: { size }, idempotencyKey: randomUUID(), timeoutMs: s.withinMs };
  const { answer } = await clientOf(s.connection.api).cluster.scale(request);
  for (const warning of answer.warnings) s.shell.err(`note: ${warning}\n`);
  const removed: string[] = [];
  const staying = await presentNodes(s);
  for (const name of await surplus(s, staying, size)) {
    await takeOutOfMembership(s, name);
    await provisioner.remove(name);
    await forgetNode(s, name);
    removed.push(name);
  }
  // Committing a larger size has added a row with the duty "joining" for each node that is missing.
  const added: string[] = [];
  for (const node of await presentNodes(s)) {
    if (node.duty !== "joining") continue;
    s.inform(`adding ${node.name}`);
    await provisioner.add(node);
    added.push(node.name);
  }
  await provisioner.finish(added);
  return { added, removed };
}

/** Refuses if a removal would delete a volume, or could let a singleton run twice. It runs before the size is committed and any drain. */
async function refuseLosses(s: Scaling, size: number): Promise<void> {
  const agents = await readAgents(s);
  for (const name of namesBeyondSize(await presentNodes(s), size)) refuseLoss(agents.get(name));
}

/** Those on their way out already, then as many more as needed; a leader among them goes last. */
async function surplus(s: Scaling, nodes: readonly NodeAnswer[], size: number): Promise<readonly string[]> {
  const leaving = nodes.filter((node) => node.duty === "shutting-down");
  const over = namesBeyondSize(nodes, size);
  const { leader } = await viewCluster(s.connection, s.shell.home);
  const ordered = [...over.filter((name) => name !== leader), ...over.filter((name) => name === leader)];
  return [...leaving.map((node) => node.name), ...ordered];
}

function namesBeyondSize(nodes: readonly NodeAnswer[], size: number): readonly string[] {
  const candidates = inOrderOfRemoval(nodes.filter((node) => node.duty !== "shutting-down"));
  return candidates.slice(0, Math.max(0, candidates.length - size)).map((node) => node.name);
}

/** Drained nodes go first. Lost ones follow, because they would use up the smaller cluster's fault tolerance. Then the highest names. */
export function inOrderOfRemoval<N extends Pick<NodeAnswer, "name" | "duty" | "contact">>(nodes: readonly N[]): readonly N[] {
  const rank = ({ duty, contact }: N): number => {
    if (duty === "draining" || duty === "decommissioned") return 0;
    return contact === "lost" ? 1 : 2;
  };
  return nodes.toSorted((a, b) => rank(a) - rank(b) || byNodeName(b.name, a.name));
}

async function takeOutOfMembership(s: Scaling, name: string): Promise<void> {
  const reason = "cluster scale";
  const node = (await presentNodes(s)).find((candidate) => candidate.name === name);
  // A node that never joined carries nothing: it needs no drain, and no quorum counts on it.
  const joined = node !== undefined && node.duty !== "joining";
  if (joined && node.duty !== "shutting-down") {
    s.inform(`draining ${name}`);
    await drain(s.connection.api, name, { reason, detached: false, withinMs: s.withinMs, inform: s.inform });
  }
  s.inform(`shutting down ${name}`);
  await shutDown(s.connection.api, name, { force: !joined, reason, withinMs: s.withinMs, inform: s.inform });
}

/** In a cloud the leader may have forgotten the node already. */
async function forgetNode({ connection: { api } }: Scaling, id: string): Promise<void> {
  try {
    await clientOf(api).cluster.command({ body: ForgetNode.of(id, {}), idempotencyKey: randomUUID() });
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
  }
}
