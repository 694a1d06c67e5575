/** Adds and removes the members and agents of a local cluster. The caller holds the cluster's lock. */
import { seconds } from "effect/Duration";
import { value as reveal } from "effect/Redacted";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { NodeAnswer } from "../../base/context/api.ts";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { issueMember, openAuthority } from "../../base/pki/pki.ts";
import { instanceSpec, localProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readAgents, type AgentProvisioner } from "../provision/agents.ts";
import { chooseAddresses, saveNodes } from "../provision/identity.ts";
import { deleteLocalAgent, LocalAgents } from "../provision/local-agents.ts";
import type { Managed, MemberProvisioner } from "../provision/machines.ts";
import { awaitDaemons } from "../provision/provision.ts";
import { awaitOnDuty, presentNodes, type Scaling } from "../provision/scaling.ts";

const endsWithin = seconds(15);

export async function prepareMembers(s: Scaling): Promise<MemberProvisioner> {
  const remove = async (name: string): Promise<void> => {
    s.journal = await retireNode({ ...s, journal: journalOf(s) }, name, "delete");
  };
  return {
    add: (row) => addMember(s, row),
    remove,
    finish: async () => {
      // An interrupted shrink has removed these from the cluster, but not from this computer.
      const present = (await presentNodes(s)).map(({ name }) => name);
      for (const { name } of journalOf(s).identity.nodes) if (!present.includes(name)) await remove(name);
      await new LocalAgents(s, journalOf(s), s.folder).reconcile();
    },
  };
}

export async function prepareAgents(s: Scaling): Promise<AgentProvisioner> {
  const local = new LocalAgents(s, journalOf(s), s.folder);
  // Stopped agents are started first, because a surplus agent must run to be drained.
  const restarted = await local.startStopped();
  return {
    removeLeft: () => local.removeLeft(),
    add: async (names) => {
      const rows = await readAgents(s);
      await local.add([...names, ...restarted.filter((name) => rows.has(name))]);
    },
  };
}

function journalOf({ journal, connection }: Scaling): Journal & { readonly identity: NonNullable<Journal["identity"]> } {
  if (journal?.identity != null) return { ...journal, identity: journal.identity };
  throw new Failure(exit.rejected, `${connection.context.cluster.name} has no identity yet`, "finish its bootstrap first");
}

/** The member is written to the journal first, then gets its certificate, then its process. */
async function addMember(s: Scaling, row: NodeAnswer): Promise<void> {
  const known = journalOf(s).identity.nodes.find((node) => node.name === row.name);
  const node = known ?? (await decideNode(s, row));
  const journal = journalOf(s);
  const { name, identity } = journal;
  const secret = reveal(await findSecret(journal, s.folder, s.shell));
  await issueMember(await openAuthority(s.folder.pki, identity.clusterId, name, secret), node.name);
  const processes = localProvider(name, s.folder);
  for (const old of await provider(processes.compute.list({ ...clusterLabels(name), [labelKeys.node]: node.name }))) {
    // Left behind by an earlier node of this name; its member id is void.
    if (known === undefined) await provider(processes.compute.delete(old.id));
  }
  await provider(processes.compute.ensure(instanceSpec(journal, identity.clusterId, node, s.folder)));
  await awaitDaemons(processes, s.connection, [node], name, s.withinMs, s.inform);
  await awaitOnDuty(s, node.name);
}

/** Chooses a new member's address and seeds, and writes them to the journal and the context. */
async function decideNode(s: Scaling, row: NodeAnswer): Promise<JournalNode> {
  const journal = journalOf(s);
  const { identity, settings } = journal;
  const base = settings.basePort === null ? null : settings.basePort + Number(row.name.replace(/\D+/g, "")) - 1;
  const [chosen] = await chooseAddresses(s.folder, journal.name, 1, base);
  if (chosen === undefined) throw new Error("one address was asked for");
  const seeds = identity.nodes.map(({ name, member, address }) => ({ name, member, address }));
  const node = { name: row.name, member: row.member, address: chosen, seeds };
  s.journal = await saveNodes(s, journal, [...identity.nodes, node]);
  return node;
}

/**
 * Stops the process of a node that has left. Journal and context forget the node, and with "delete" its instance and data go too.
 * Resolves with the journal as written.
 */
export async function retireNode(cluster: Managed, name: string, then: "stop" | "delete"): Promise<Journal> {
  const { journal, folder, inform } = cluster;
  const { compute } = localProvider(journal.name, folder);
  const instance = (await provider(compute.list(clusterLabels(journal.name)))).find((candidate) => candidate.name === name);
  if (instance !== undefined) {
    inform(`waiting for the process of ${name} to end`);
    // A daemon that has left ends by itself, which the local provider calls "failed". One that does not is stopped like any other.
    if (instance.state === "running")
      await provider(compute.awaitState(instance.id, ["failed"], endsWithin)).catch(ignoreTimeout);
    await provider(compute.power(instance.id, "stop-graceful"));
    if (then === "delete") await provider(compute.delete(instance.id));
  }
  await deleteLocalAgent(journal.name, folder, name);
  const others = (journal.identity?.nodes ?? []).filter((node) => node.name !== name);
  return saveNodes(cluster, journal, others);
}

function ignoreTimeout(error: unknown): void {
  if (!(error instanceof Failure && error.code === exit.notReady)) throw error;
}
