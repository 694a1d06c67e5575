/**
 * `aether cluster scale`. The desired size is committed first; then this command makes it so, one node at a time, from what it finds:
 * a run that was interrupted is finished by the next one, and a run with nothing to do changes nothing.
 */
import { ForgetNode } from "@aether/core/internal/cluster/member/commands";
import { randomUUID } from "node:crypto";
import { value as reveal } from "effect/Redacted";
import { isCloud, sizeMax, type Provider } from "@aether/core/internal/kernel/grammar";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import { chooseAddresses, contextFor } from "../provision/identity.ts";
import { readJournal, writeJournal, type Journal, type JournalNode, type Seed } from "../../base/home/journal.ts";
import { caFile, issueMember, openAuthority } from "../../base/pki/pki.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { awaitDaemons } from "../provision/provision.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { clientOf, type NodeAnswer } from "../../base/context/api.ts";
import { saveContext } from "../../base/context/contexts.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { confirmDrain } from "../../base/placement/drain-plan.ts";
import { drain } from "../../base/members/drain.ts";
import { followNode } from "../../base/members/row.ts";
import { retireLocalNode, shutDown } from "../node/shutdown.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Scaling } from "../provision/scaling.ts";
import { instanceSpec, localProvider, requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { byNodeName, viewCluster } from "../../base/members/members.ts";
import { readAgents, refuseLoss, someNames } from "../provision/agents.ts";
import { LocalAgents } from "../provision/local-agents.ts";
import { checkAgentCount, lostText, scaleAgents, type AgentChanges } from "./scale-agents.ts";
import { syncJournal } from "../journal/sync.ts";

const nodeWaitMs = 120_000;
/** A machine takes a minute or two until it runs, and as long to install what it needs. */
const machineWaitMs = 600_000;

/** The scaling of a local cluster, whose instances this command makes and removes. */
interface LocalScaling extends Scaling {
  journal: Journal;
}

/** False on hosts, and in a cloud, where the leader makes and removes the instances. */
const isLocal = (s: Scaling): s is LocalScaling => isMadeHere(s.journal);
const isMadeHere = (journal: Journal | null): boolean => journal?.provider === "local";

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
  await syncJournal(shell, name);
  const record = await readLocalRecord(connection, shell.home);
  const progress = follow(shell);
  const withinMs = call.duration("timeout") ?? (isMadeHere(record.journal) ? nodeWaitMs : machineWaitMs);
  const scaling: Scaling = { shell, connection, ...record, withinMs, inform: (text) => progress.inform(text) };
  const isOnHosts = record.journal?.hosts !== undefined;
  if (!isOnHosts && call.texts("host").length > 0) throw usage("--host is for provider hosts", "leave it out");
  if (isMadeHere(record.journal) && call.texts("ignore-check").length > 0)
    throw usage("--ignore-check is for provider hosts and for clouds", "leave it out");
  const work = async (): Promise<{ members?: Changes & { size: number }; agents?: AgentChanges }> => {
    const ofMembers = async () => (size === undefined ? {} : { members: { size, ...(await scaleMembers(scaling, call, size)) } });
    if (count === undefined) return ofMembers();
    // Agents that go free their hosts for members; those that come dial the members that stay.
    const agentsNow = await checkAgentCount(scaling, count, pool);
    return count < agentsNow
      ? { agents: await scaleAgents(scaling, call, count), ...(await ofMembers()) }
      : { ...(await ofMembers()), agents: await scaleAgents(scaling, call, count) };
  };
  // The lock guards this computer's record of the cluster. Without one all that is changed is in the log.
  const { members, agents } =
    record.journal === null ? await work() : await withClusterLock(record.folder, "cluster scale", work);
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

/** Only the instances of a cluster in a cloud are managed without the journal: by its leader. */
async function readLocalRecord(connection: Connection, home: string): Promise<Pick<Scaling, "journal" | "folder">> {
  const { name } = connection.context.cluster;
  const folder = clusterFolder(home, name);
  if ((await readJournal(folder.journal)) !== null) return requireJournal(home, name);
  const { provider: place } = await clientOf(connection.api).cluster.get();
  return isCloud(place as Provider) ? { journal: null, folder } : requireJournal(home, name);
}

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

async function scaleMembers(s: Scaling, call: Invocation, size: number): Promise<Changes> {
  await refuseLosses(s, size);
  await confirmDrain(s.connection.api, s.shell, namesBeyondSize(await presentNodes(s), size), { yes: call.switched("yes") });
  if (s.journal?.hosts !== undefined)
    s.hosts = await (await import("../hosts/scale.ts")).prepareScale(s, call, size, await presentNodes(s));
  const request = { body: { size }, idempotencyKey: randomUUID(), timeoutMs: s.withinMs };
  const { answer } = await clientOf(s.connection.api).cluster.scale(request);
  for (const warning of answer.warnings) s.shell.err(`note: ${warning}\n`);
  const removed: string[] = [];
  const staying = await presentNodes(s);
  for (const name of await surplus(s, staying, size)) {
    await removeNode(s, name);
    removed.push(name);
  }
  // Committing a larger size has added a row with the duty "joining" for each node that is missing.
  const added: string[] = [];
  for (const node of await presentNodes(s)) {
    if (node.duty !== "joining") continue;
    await addNode(s, node);
    added.push(node.name);
  }
  if (isLocal(s)) {
    await dropLeftovers(s);
    await new LocalAgents(s, s.journal, s.folder).reconcile();
  } else if (s.journal?.cloud !== undefined) s.journal = await (await import("../cloud/refresh.ts")).refreshJournal(s, s.journal);
  return { added, removed };
}

/** Refuses if a removal would delete a volume, or could let a singleton run twice. It runs before the size is committed and any drain. */
async function refuseLosses(s: Scaling, size: number): Promise<void> {
  const agents = await readAgents(s);
  for (const name of namesBeyondSize(await presentNodes(s), size)) refuseLoss(agents.get(name));
}

async function presentNodes(s: Scaling): Promise<readonly NodeAnswer[]> {
  const { nodes } = await clientOf(s.connection.api).nodes.list({ timeoutMs: s.withinMs });
  return nodes.filter((node) => !node.left).toSorted((a, b) => byNodeName(a.name, b.name));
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

async function removeNode(s: Scaling, name: string): Promise<void> {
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
  if (isLocal(s)) s.journal = await retireLocalNode(s.shell.home, s.folder, s.journal, name, "delete", s.inform);
  else if (s.hosts !== undefined) await s.hosts.remove(name);
  else await (await import("../cloud/cloud-scale.ts")).awaitRemoved(s, name);
  await forgetNode(s, name);
}

/** In a cloud the leader may have forgotten the node already. */
async function forgetNode({ connection: { api } }: Scaling, id: string): Promise<void> {
  try {
    await clientOf(api).cluster.command({ body: ForgetNode.of(id, {}), idempotencyKey: randomUUID() });
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
  }
}

/** Makes a node and waits until it is on duty. A local one is written to the journal first, then gets its certificate, then its process. */
async function addNode(s: Scaling, row: NodeAnswer): Promise<void> {
  s.inform(`adding ${row.name}`);
  if (s.hosts !== undefined) return s.hosts.add(row);
  if (!isLocal(s)) return (await import("../cloud/cloud-scale.ts")).awaitAdded(s, row.name);
  const { identity } = s.journal;
  if (identity === null) throw new Failure(exit.rejected, `${s.journal.name} has no identity yet`, "finish its bootstrap first");
  const cloud = localProvider(s.journal.name, s.folder);
  const known = identity.nodes.find((node) => node.name === row.name);
  const node = known ?? (await decideNode(s, row, identity.nodes));
  const secret = reveal(await findSecret(s.journal, s.folder, s.shell));
  const authority = await openAuthority(s.folder.pki, identity.clusterId, s.journal.name, secret);
  await issueMember(authority, node.name);
  for (const old of await provider(cloud.compute.list({ ...clusterLabels(s.journal.name), [labelKeys.node]: node.name }))) {
    // Left behind by an earlier node of this name; its member id is void.
    if (known === undefined) await provider(cloud.compute.delete(old.id));
  }
  await provider(cloud.compute.ensure(instanceSpec(s.journal, identity.clusterId, node, s.folder)));
  await awaitDaemons(cloud, s.connection, [node], s.journal.name, s.withinMs, s.inform);
  const wait = {
    api: s.connection.api,
    name: node.name,
    what: `${node.name} is on duty`,
    withinMs: s.withinMs,
    inform: s.inform,
  };
  await followNode(wait, (now) => {
    if (now?.duty === "on-duty") return { ready: null };
    return { waiting: `${node.name} is ${now?.duty ?? "not known yet"}` };
  });
}

/** Chooses a new local node's address and seeds, and writes them to the journal and the context. */
async function decideNode(s: LocalScaling, row: NodeAnswer, others: readonly JournalNode[]): Promise<JournalNode> {
  const { identity, name, settings } = s.journal;
  if (identity === null) throw new Error("a cluster that scales has an identity");
  const remaining = others.filter((other) => other.name !== row.name);
  const base = settings.basePort === null ? null : settings.basePort + Number(row.name.replace(/\D+/g, "")) - 1;
  const [address] = await chooseAddresses(s.folder, name, 1, base);
  if (address === undefined) throw new Error("one address was asked for");
  const seeds: Seed[] = remaining.map(({ name: seed, member, address: at }) => ({ name: seed, member, address: at }));
  const node: JournalNode = { name: row.name, member: row.member, address, seeds };
  s.journal = { ...s.journal, identity: { ...identity, nodes: [...remaining, node] } };
  await writeJournal(s.folder.journal, s.journal);
  const where = { folder: s.folder.pki, caFile: caFile(s.folder.pki), clusterId: identity.clusterId };
  await saveContext(s.shell.home, contextFor(s.journal, where), false);
  return node;
}

/** Nodes that left while nobody watched: an interrupted shrink has removed them from the cluster but not from this computer. */
async function dropLeftovers(s: LocalScaling): Promise<void> {
  const present = new Set((await presentNodes(s)).map((node) => node.name));
  for (const node of s.journal.identity?.nodes ?? []) {
    if (!present.has(node.name))
      s.journal = await retireLocalNode(s.shell.home, s.folder, s.journal, node.name, "delete", s.inform);
  }
}
