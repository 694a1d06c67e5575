/** Step 5 of a bootstrap: the identity of the cluster and its nodes. It is chosen once, and is in the journal before anything uses it. */
import { randomBytes } from "node:crypto";
import { join, dirname } from "node:path";
import { value as reveal, type Redacted } from "effect/Redacted";
import { choosePorts } from "@aether/cloud/internal/local/ports";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { listFolder } from "@aether/system/internal/durable-file";
import type { ClusterFolder } from "../../base/home/home.ts";
import { isImported, readContexts, saveContext, type Context } from "../../base/context/contexts.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { dialOf, readJournal, writeJournal, type Journal, type JournalNode } from "../../base/home/journal.ts";
import { ownName } from "../../base/pki/person.ts";
import { caFile, issueMember, issuePeople, openAuthority, pairOf, type Authority } from "../../base/pki/pki.ts";
import type { Bootstrap, Did } from "./steps.ts";

export interface Identity {
  readonly clusterId: string;
  readonly nodes: readonly JournalNode[];
  readonly context: Context;
}

/** Cluster id, node names, member ids and ports into the journal; then certificates and the context. */
export async function createIdentity(b: Bootstrap, secret: Redacted): Promise<Did<Identity>> {
  const { steps, folder, plan, shell } = b;
  const found = steps.journal.identity;
  if (found === null) {
    const nodes = await b.provisioner.chooseNodes(b);
    await steps.write({ identity: { clusterId: randomBytes(16).toString("hex"), nodes } });
  }
  const identity = steps.journal.identity;
  if (identity === null) throw new Error("the identity was just written");
  const authority = await openAuthority(folder.pki, identity.clusterId, plan.name, reveal(secret));
  let issued = (await issuePeople(authority, ownName(shell.env))) ? 2 : 0;
  // Another machine makes its own key, and gets its certificate when it enrolls.
  const local = steps.journal.provider === "local" ? identity.nodes : [];
  for (const node of local) if (await issueMember(authority, node.name)) issued += 1;
  const context = contextFor(steps.journal, authority);
  await saveContext(shell.home, context, true);
  const certificates = issued === 0 ? "" : `, ${counted(issued, "certificate")} issued`;
  const detail = `${found === null ? "" : "already there: "}cluster id ${identity.clusterId.slice(0, 8)}…${certificates}`;
  return { result: { clusterId: identity.clusterId, nodes: identity.nodes, context }, detail };
}

/** Commands find a cluster's instances by its name, so one home cannot make a cluster and import another of that name. */
export async function refuseImported(home: string, name: string): Promise<void> {
  const { contexts } = await readContexts(home);
  const taken = contexts.find((one) => isImported(home, one) && (one.name === name || one.cluster.name === name));
  if (taken === undefined) return;
  const hint = `give the new cluster another name, or first: aether context remove ${taken.name}`;
  throw new Failure(exit.rejected, `${name} is the name of a cluster that was imported here`, hint);
}

/** The operator's context of a journal's cluster. */
export function contextFor(journal: Journal, authority: Pick<Authority, "folder" | "caFile" | "clusterId">): Context {
  return {
    name: journal.name,
    cluster: { id: authority.clusterId, name: journal.name },
    endpoints: (journal.identity?.nodes ?? []).map(dialOf).filter((address) => address !== ""),
    ca: authority.caFile,
    ...pairOf(authority.folder, "operator"),
  };
}

/** Writes the nodes to the journal, and their addresses to the context. Resolves with the journal as written. */
export async function saveNodes(
  { shell, folder }: Pick<Bootstrap, "shell" | "folder">,
  journal: Journal,
  nodes: readonly JournalNode[],
): Promise<Journal> {
  if (journal.identity === null) return journal;
  const { clusterId } = journal.identity;
  const next: Journal = { ...journal, identity: { clusterId, nodes } };
  await writeJournal(folder.journal, next);
  await saveContext(shell.home, contextFor(next, { folder: folder.pki, caFile: caFile(folder.pki), clusterId }), false);
  return next;
}

/** Names, numbers and free ports for the nodes of a local cluster. */
export async function chooseNodes(b: Bootstrap): Promise<readonly JournalNode[]> {
  const addresses = await chooseAddresses(b.folder, b.plan.name, b.plan.size, b.plan.settings.basePort);
  const seeds = addresses.map((address, at) => ({ name: `n${at + 1}`, member: at + 1, address }));
  return seeds.map(({ name, member, address }) => ({ name, member, address, seeds }));
}

/** Free loopback addresses that no other cluster of this home has claimed. */
export async function chooseAddresses(
  folder: ClusterFolder,
  name: string,
  count: number,
  base: number | null,
): Promise<readonly string[]> {
  const taken = await claimedPorts(dirname(folder.root));
  const ports = await choosePorts({ count, base, taken, seed: folder.root });
  if (!("fault" in ports)) return ports.map((port) => `127.0.0.1:${port}`);
  throw new Failure(
    exit.failed,
    `no ports for ${name}: ${ports.fault}`,
    base === null ? "end what listens there" : "choose another [local] base_port, or leave it out to have free ones chosen",
  );
}

async function claimedPorts(clusters: string): Promise<ReadonlySet<number>> {
  const ports = new Set<number>();
  for (const name of await listFolder(clusters)) {
    const journal = await readJournal(join(clusters, name, "bootstrap.json"));
    // Of other providers the ports are on other computers.
    if (journal?.provider !== "local") continue;
    for (const { address } of journal.identity?.nodes ?? []) {
      const port = parseAddress(address)?.port;
      if (port !== undefined) ports.add(port);
    }
  }
  return ports;
}
