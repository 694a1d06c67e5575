/**
 * Which nodes carry the tunnels of others. While any node is in `relayed:`, each of the two slots has one. A relay node that is lost or off
 * duty keeps its slot until another can take it, because it may still carry traffic.
 */
import { agents } from "../../cluster/agent/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { groups } from "../policy/groups.ts";
import { NetworkRelayChosen } from "./events.ts";
import { networkNodes, routerOf, type NetworkNodeRow } from "./state.ts";

export interface RelayChange {
  readonly events: readonly DomainEvent[];
  /** It takes the slot from a node that is reachable, and whose users must switch to the other slot. */
  readonly isHandover: boolean;
}

/** With "yes" a node is chosen first, also if it seems to be behind NAT. With "no" it never is. */
export const relayLabel = "network-relay";

const slots = [0, 1] as const;

/** One change, the most urgent: an empty slot, then a relay node that is lost, then one that should hand over. */
export function planRelayChange(world: World): RelayChange | undefined {
  const relays = world.by(networkNodes, "has", "relay");
  const dismiss = ({ id }: Stored<NetworkNodeRow>) => NetworkRelayChosen.of(id, { slot: null });
  if (world.countBy(networkNodes, "group", groups.relayed) === 0)
    return relays.length === 0 ? undefined : { events: relays.map(dismiss), isHandover: false };
  const vacant = slots.find((slot) => relays.every(({ row }) => row.relaySlot !== slot));
  const unfit = relays.filter((relay) => !isFit(world, relay));
  if (vacant === undefined && unfit.length === 0) return undefined;

  const successor = findCandidate(world);
  if (successor === undefined) {
    const forbidden = relays.find(({ id }) => labelOf(world, id) === "no");
    return forbidden && { events: [dismiss(forbidden)], isHandover: true };
  }
  if (vacant !== undefined) return { events: [NetworkRelayChosen.of(successor, { slot: vacant })], isHandover: false };
  const lost = unfit.find(({ id }) => world.get(agents, id)?.row.contact === "lost");
  const leaving = lost ?? unfit[0];
  if (leaving?.row.relaySlot === undefined) return undefined;
  const events = [dismiss(leaving), NetworkRelayChosen.of(successor, { slot: leaving.row.relaySlot })];
  return { events, isHandover: lost === undefined };
}

const labelOf = (world: World, name: string): string | undefined => world.get(agents, name)?.row.profile.labels[relayLabel];

function isFit(world: World, { id, row }: Stored<NetworkNodeRow>): boolean {
  const agent = world.get(agents, id)?.row;
  const router = routerOf(row);
  if (agent?.duty !== "on-duty" || agent.contact === "lost" || router === undefined) return false;
  const label = labelOf(world, id);
  return label === "yes" || (label !== "no" && !router.isBehindNat);
}

/** The labelled ones first, then those whose own paths are all direct, then those with the kernel's WireGuard; else by name. */
function findCandidate(world: World): string | undefined {
  const rank = ({ id, row }: Stored<NetworkNodeRow>): number =>
    (labelOf(world, id) === "yes" ? 0 : 4) +
    (row.relayedUntil === undefined ? 0 : 2) +
    (routerOf(row)?.engine === "kernel" ? 0 : 1);
  return world
    .by(networkNodes, "has", "router")
    .filter(
      (node) => node.row.relaySlot === undefined && isFit(world, node) && world.get(agents, node.id)?.row.contact === "reachable",
    )
    .toSorted((a, b) => rank(a) - rank(b))[0]?.id;
}
