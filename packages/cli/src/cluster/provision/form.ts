/** Steps 8 to 11 of a bootstrap: find the daemons, make them the first voters, wait for a leader, and initialise the store. */
import { InitialiseCluster } from "@aether/core/internal/cluster/cluster/commands";
import { connectContext } from "../../base/context/connection.ts";
import { clientOf, type Api, type MemberAnswer, type Written } from "../../base/context/api.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { isNotReady, waitFor } from "../../base/terminal/wait.ts";
import { failIfEnded } from "./provision.ts";
import type { Identity } from "./identity.ts";
import type { Bootstrap, Did } from "./steps.ts";

export interface Peer {
  readonly name: string;
  readonly address: string;
  readonly api: Api;
}

export interface Peers {
  readonly all: readonly Peer[];
  /** A client over all peers, for requests that any member can answer. */
  readonly api: Api;
  close(): void;
}

const askMs = 2_000;

/** Finds the peers through the provider and makes sure that at each address that node of this cluster answers. */
export async function discoverPeers(b: Bootstrap, identity: Identity): Promise<Did<Peers>> {
  const connection = await connectContext(identity.context);
  try {
    const peers = await waitFor(
      { what: "every node shows itself", withinMs: b.waitMs, inform: (text) => b.steps.inform(text) },
      async () => {
        const found = await provider(b.provider.discovery.peers(b.plan.name));
        const missing = identity.nodes.filter(
          (node) => !found.some((peer) => peer.node === node.name && peer.state === "running"),
        );
        if (missing.length > 0) return { waiting: `${missing.map((node) => node.name).join(", ")} not found running` };
        return { ready: found.filter((peer) => identity.nodes.some((node) => node.name === peer.node)) };
      },
    );
    const all = peers.map(({ node, address }) => {
      const known = identity.nodes.find((one) => one.name === node);
      return { name: node, address, api: connection.member(known?.machine?.dial ?? known?.host?.dial ?? address) };
    });
    await Promise.all(all.map((peer) => verifyPeer(peer, identity, b.waitMs)));
    return { result: { all, api: connection.api, close: () => connection.close() }, detail: peersText(all) };
  } catch (error) {
    connection.close();
    throw error;
  }
}

const peersText = (all: readonly Peer[]): string => all.map(({ name, address }) => `${name} ${address}`).join(", ");

async function verifyPeer(peer: Peer, identity: Identity, timeoutMs: number): Promise<void> {
  const answer = await clientOf(peer.api).health.member({ timeoutMs });
  if (answer.cluster.id === identity.clusterId && answer.node === peer.name) return;
  const message = `at ${peer.address} answers ${answer.node} of cluster ${answer.cluster.id}, ${peer.name} was expected`;
  throw new Failure(exit.failed, message, "end whatever runs there in its place");
}

/**
 * Tells each daemon that it is one of the first voters, which founds the cluster. The journal's `formed` makes this happen only once: a node
 * that loses its disk later must never be made a first voter again.
 */
export async function formConsensus(b: Bootstrap, identity: Identity, peers: Peers): Promise<Did<null>> {
  if (b.steps.journal.formed) return { result: null, detail: "already there" };
  const members = identity.nodes.map(({ name, member, address }) => ({ name, member, address }));
  const body = { cluster: { id: identity.clusterId, name: b.plan.name }, members };
  await Promise.all(peers.all.map((peer) => clientOf(peer.api).cluster.bootstrap({ body, timeoutMs: b.waitMs })));
  await b.steps.write({ formed: true });
  return { result: null, detail: counted(members.length, "first voter") };
}

/** Resolves when a quorum of the asked members names the same leader in the same term. */
export async function awaitLeader(b: Bootstrap, peers: Peers): Promise<Did<MemberAnswer>> {
  const report = (text: string): void => b.steps.inform(text);
  const hint = "a quorum of the daemons must reach each other on their ports; their logs tell more";
  const leader = await waitFor({ what: "a quorum agrees on a leader", withinMs: b.waitMs, inform: report, hint }, async () => {
    const answers = (await Promise.all(peers.all.map((peer) => askMember(peer)))).filter((answer) => answer !== null);
    const seen = agreedLeader(answers, peers);
    // A question to the provider is a login on every host, or a cloud's request. A daemon that answers has not ended.
    if ("waiting" in seen && answers.length < peers.all.length)
      await failIfEnded(b.provider, b.plan.name, new Set(peers.all.map(({ name }) => name)));
    return seen;
  });
  return { result: leader, detail: `${leader.node} leads in term ${leader.term}` };
}

function agreedLeader(answers: readonly MemberAnswer[], peers: Peers): { ready: MemberAnswer } | { waiting: string } {
  for (const candidate of answers) {
    if (candidate.leader?.member !== candidate.member) continue;
    const voters = candidate.voters.length;
    const followers = answers.filter(({ term, leader }) => term === candidate.term && leader?.member === candidate.member);
    if (voters > 0 && followers.length > voters / 2) return { ready: candidate };
    return { waiting: `${candidate.node} leads, ${followers.length} of ${voters} say so` };
  }
  return { waiting: `no leader yet, ${answers.length} of ${peers.all.length} answer` };
}

async function askMember(peer: Peer): Promise<MemberAnswer | null> {
  try {
    return await clientOf(peer.api).health.member({ timeoutMs: askMs });
  } catch (error) {
    if (error instanceof Failure && error.code === exit.notReady) return null;
    throw error;
  }
}

/** Commits the cluster's first command. Its idempotency key keeps a repeated run from applying it twice. */
export async function initialiseStore(b: Bootstrap, identity: Identity, peers: Peers): Promise<Did<null>> {
  if (b.steps.journal.state === "ready") return { result: null, detail: "already there" };
  const command = InitialiseCluster.of(b.plan.name, {
    clusterId: identity.clusterId,
    size: b.plan.size,
    provider: b.steps.journal.provider,
    configuration: b.steps.journal.configuration,
    members: identity.nodes.map(({ name, member, address }) => ({ name, member, address })),
  });
  const done = await submit(b, peers.api, command, `bootstrap/${identity.clusterId}/initialise`);
  await b.provisioner.adopt?.(b, identity, peers.api);
  return {
    result: null,
    detail: done.changed ? `cluster row, settings and artifact root at index ${done.index}` : "already there",
  };
}

/** Submits a command, and repeats it while the cluster is not ready or its outcome is unknown. The idempotency key makes that safe. */
export async function submit(b: Bootstrap, api: Api, body: Record<string, unknown>, idempotencyKey: string): Promise<Written> {
  const report = (text: string): void => b.steps.inform(text);
  const waitsOut = (failure: Failure): boolean => isNotReady(failure) || failure.reason === "ambiguous";
  const wait = { what: `${String(body["type"])} is committed`, withinMs: b.waitMs, everyMs: 100, inform: report, waitsOut };
  return waitFor(wait, async () => ({
    ready: await clientOf(api).cluster.command({ body, idempotencyKey, timeoutMs: b.waitMs }),
  }));
}
