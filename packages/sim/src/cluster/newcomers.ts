/** A node without a member number asks to join until it gets one, as a daemon without a data folder does. */
import type { Command } from "@aether/core/internal/kernel/command";
import type { Place } from "@aether/node/internal/cluster/member/join";
import { pickPeerAddresses } from "@aether/node/internal/cluster/member/join";
import type { PeerAddress } from "@aether/node/internal/cluster/member/peer-addresses";
import type { Cluster } from "./cluster.ts";
import { addressOf, clusterName } from "../world/names.ts";
import type { SimNode } from "./node.ts";
import { gather } from "./peer-status.ts";

const askMs = 600;
/** A seed that does not answer within this is not waited for. */
const commandMs = 1_500;

/**
 * Keeps asking while the node has no number: first what its row says, then to join. Every answer may be lost; then the number
 * it named is never used. `done` is called when the asking ends, or at once if the node is asking already.
 */
export function joinCluster(cluster: Cluster, node: SimNode, done: () => void): void {
  const { world } = cluster;
  if (node.asks) return done();
  node.asks = true;
  const chance = cluster.stream("newcomers");
  let asked = 0;
  /** The folder is being formatted for a number: nothing more is asked meanwhile, as in the product. */
  let formatting = false;
  const ask = async (): Promise<void> => {
    if (cluster.violation !== null || node.gone || node.member !== null) {
      node.asks = false;
      return done();
    }
    const others = cluster.nodes.filter((other) => other !== node);
    const statuses = await gather(
      cluster,
      node,
      null,
      others.map(({ name }) => addressOf(name)),
    );
    // From the other members' answers: whether to join, to rejoin in place of an old number, to wait, or to stay out for good.
    const place = node.build.findPlace(node.name, statuses);
    // The answer to the question before may have come while the peer statuses did: a node with a number asks for no other.
    if (node.member !== null) return again();
    const { inCloud } = cluster.plan;
    const isForgotten = inCloud && cluster.history.eventsOf("NodeForgotten").some(({ id }) => id === node.name);
    const hasDaemon = !inCloud || cluster.cloud.runsDaemon(node.name);
    if (place.v === "out" || isForgotten) node.leave();
    else if (place.v !== "wait" && hasDaemon && !formatting && others.length > 0)
      request(chance.pick(others), place, pickPeerAddresses(statuses));
    world.after(place.v === "wait" ? askMs * (0.5 + chance.next()) : commandMs, null, "ask again", again);
  };
  const again = (): void => void ask().catch((error: unknown) => cluster.failed(error));
  const request = (target: SimNode, place: Place, peerAddresses: readonly PeerAddress[]): void => {
    asked += 1;
    const question = asked;
    const address = addressOf(node.name);
    const rejoin = place.v === "rejoin" ? { member: place.old, verdict: node.verdict } : {};
    const command: Command = { type: place.v === "rejoin" ? "RejoinNode" : "JoinNode", id: node.name, address, ...rejoin };
    const actor = { name: node.name, role: "member" } as const;
    const key = { client: `member:${node.name}`, id: `take-in-${question}-${world.now}` };
    cluster.call(target, { command, actor, request: key }, (answer) => {
      // A late answer names a number that a later question may have retired.
      if (answer.ok && question === asked) adopt((answer.answer as { readonly member: number }).member, peerAddresses);
    });
  };
  const adopt = (member: number, peerAddresses: readonly PeerAddress[]): void => {
    if (formatting) return;
    formatting = true;
    const begin = (adopted: boolean): void => {
      formatting = false;
      if (!adopted) return;
      world.record(node.name, `joins as member ${member}`);
      node.start();
    };
    const self = { name: node.name, member, address: addressOf(node.name) };
    const known = [...peerAddresses.filter(({ name }) => name !== node.name), self];
    node.format(member, null, known).then(begin, (error: unknown) => cluster.failed(error));
  };
  again();
}

/** Submits as an operator until the command is taken, at whoever leads by then. */
export function insist(
  cluster: Cluster,
  command: Command,
  done: () => void = () => undefined,
  role: "operator" | "member" = "operator",
): void {
  const { world } = cluster;
  const actor = { name: role, role };
  let over = false;
  const ask = (): void => {
    if (over || cluster.violation !== null) return;
    world.after(300, null, "insist", ask);
    const leader = cluster.leader();
    if (leader === undefined) return;
    cluster.call(leader.node, { command, actor, request: null }, (answer) => {
      if (over || !answer.ok) return;
      over = true;
      done();
    });
  };
  ask();
}

/** Submits, one after the other, the commands that make the first members one cluster. */
export function initialise(cluster: Cluster, id: string, done: () => void): void {
  const members = cluster.nodes.map(({ name, member }) => ({ name, member, address: addressOf(name) }));
  const { inCloud } = cluster.plan;
  const fields = { clusterId: id, size: members.length, provider: inCloud ? "hetzner" : "local", configuration: {}, members };
  const adoptions = inCloud ? members.map(({ name }) => cluster.cloud.bootstrap(name)) : [];
  const inTurn = ([first, ...rest]: readonly Command[]): void =>
    first === undefined ? done() : insist(cluster, first, () => inTurn(rest));
  inTurn([
    { type: "InitialiseCluster", id: clusterName, ...fields },
    ...adoptions,
    { type: "MarkClusterReady", id: clusterName },
  ]);
}
