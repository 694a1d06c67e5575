/**
 * Simulates the exchange of peer statuses, which runs beside Raft, with the product's code. A starting member asks the others to confirm its
 * disk (the rejoin check), and running members poll each other in regular rounds.
 */
import type { AddressBook } from "@aether/node/internal/cluster/member/address-book";
import { isTimely, type HeardStatus, type PeerStatus } from "@aether/node/internal/cluster/member/peer-status";
import type { Watermarks } from "@aether/node/internal/cluster/member/watermarks";
import { Violation } from "../checks/violation.ts";
import type { Process } from "../world/world.ts";
import type { Cluster } from "./cluster.ts";
import { addressOf, clusterId, diskEnds, nameAt } from "../world/names.ts";
import type { Opened, Running, SimNode } from "./node.ts";

const askMs = 700;
const pauseMs = 200;

export const bookOf = (node: SimNode): AddressBook => node.build.makeAddressBook(addressOf(node.name), [], node.peerAddresses);

/** GET /v1/peer/notes of each: there and back over the network; who does not answer in time is left out. */
export async function gather(
  cluster: Cluster,
  from: SimNode,
  process: Process | null,
  addresses: readonly string[],
): Promise<readonly HeardStatus[]> {
  const asked = addresses.flatMap((address) => cluster.nodes.filter(({ name }) => name === nameAt(address)));
  const replies = await Promise.all(asked.map((target) => ask(cluster, from, process, target)));
  const statuses = replies.filter((reply) => reply !== null);
  if (process !== null && process === from.process && from.opened !== null)
    from.memberClock?.heard(from.opened.store, from.opened.member, statuses);
  return statuses.filter(isTimely);
}

function ask(cluster: Cluster, from: SimNode, process: Process | null, target: SimNode): Promise<HeardStatus | null> {
  const { world, network } = cluster;
  const chance = cluster.stream("notes");
  const compare = from.memberClock?.compare() ?? ((peer: PeerStatus) => peer);
  return new Promise((resolve) => {
    world.after(askMs, process, "no peer status", () => resolve(null));
    network.pass(from.name, target.name, chance, () => {
      const asked = target.process;
      if (asked === null) return;
      world.within(asked, "asked for peer status", () => {
        const text = encodePeerStatus(target);
        if (text === null) return;
        network.pass(target.name, from.name, chance, () => {
          const heard = (): void => resolve(compare(from.build.decodePeerStatus(JSON.parse(text))));
          if (process === null) heard();
          else world.within(process, "peer status", heard);
        });
      });
    });
  });
}

/** The node's peer status as JSON; null until its process has opened its watermarks. */
function encodePeerStatus({ name, opened, running, watermarks, build, uptimeMs, memberClock }: SimNode): string | null {
  if (watermarks === null) return null;
  const status = running?.driver.status() ?? null;
  const store = opened?.store ?? null;
  const term = status?.hard.term ?? opened?.term ?? 0;
  const last = status?.last.index ?? opened?.last.index ?? 0;
  const known = build.watermarksNow(watermarks, status);
  const self = { clusterId, node: name, build: build.name, uptimeMs };
  const fields = { ...self, ...memberClock?.status(), member: opened?.member ?? 0, term, last, leader: null, floors: known };
  return JSON.stringify(build.composeStatus({ ...fields, store }));
}

/** Resolves with why the disk may not take part, or null. */
export function checkRejoin(
  cluster: Cluster,
  node: SimNode,
  process: Process,
  { member, store, last, term }: Opened,
): Promise<string | null> {
  const book = bookOf(node);
  const { voters } = store.membership;
  return node.build.awaitRejoinCheck({
    question: { member, voters: voters.length > 0 ? voters : book.seated, applied: store.applied, last, term },
    ask: (named) => gather(cluster, node, process, book.others(store.world, named)),
    pause: () => new Promise((resume) => cluster.world.after(pauseMs, process, "rejoin check", resume)),
    ended: () => !process.alive,
    onWaiting: () => undefined,
  });
}

/** The rounds of a running member, as long as its process lives. */
export function startRounds(cluster: Cluster, node: SimNode, process: Process, running: Running, watermarks: Watermarks): void {
  const { store, driver, member } = running;
  const book = bookOf(node);
  const wrong = (rule: string, why: string): void => cluster.failed(new Violation(rule, `${node.name} (${member}): ${why}`));
  const round = {
    node: node.name,
    member,
    build: node.build.name,
    store,
    status: () => driver.status(),
    floors: watermarks,
    ask: () => gather(cluster, node, process, book.others(store.world)),
    onHeard: (statuses: readonly PeerStatus[]) => {
      node.heard = statuses;
    },
    ownRow: () => node.build.nodeRows(store.world).find(({ name }) => name === node.name),
    onAlone: ({ index }: { readonly index: number }) => wrong("equal state digests", `its world differs at checkpoint ${index}`),
    onDeparture: (departure: { readonly v: "left" } | { readonly v: "removed"; readonly why: string }) => {
      if (departure.v === "left") node.leave();
      else wrong("no member ends itself", departure.why);
    },
    onError: (error: Error) => cluster.failed(error),
  };
  const slower = roundSlowdown(cluster.plan);
  let busy = false;
  const tick = (): void => {
    cluster.world.after(node.build.roundMs * slower, process, "round", tick);
    if (busy) return;
    busy = true;
    node.build
      .runRound(round, () => !process.alive)
      // A disk error while writing the watermarks is no violation. As in the product, the next round writes them.
      .catch((error: Error) => diskEnds.test(error.message) || cluster.failed(error))
      .finally(() => (busy = false));
  };
  tick();
}

/** How many times longer than in the product a run waits between two rounds. */
function roundSlowdown({ short, profile, outages }: Cluster["plan"]): number {
  if (short === true || ["rollouts", "migrations", "replication", "flips", "network"].includes(profile)) return 15;
  return profile === "fences" || outages !== undefined ? 5 : 1;
}
