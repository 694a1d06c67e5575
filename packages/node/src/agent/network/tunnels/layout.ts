/**
 * What the two interfaces should have, and how that differs from what they have. Each peer is on wg0 with its prefixes. A pair of relayed
 * nodes is on wg1 too, with the same prefixes, so that a route alone decides which way a packet takes.
 */
import { addressText } from "@aether/core/internal/kernel/address";
import type { NetworkPlan } from "../ports.ts";
import { isEndpoint } from "./endpoints.ts";
import { isKey } from "./keys.ts";
import type { Peer } from "./peer.ts";
import type { Device, DeviceChange, DeviceState, KeyPair, TunnelRoute } from "./ports.ts";
import type { Choice, Tunnel } from "./tunnel.ts";

export const relayedPort = 7402;

export interface Layout extends Readonly<Record<Device, readonly WantedPeer[]>> {
  readonly routes: readonly TunnelRoute[];
}

interface WantedPeer extends Choice {
  readonly isEndpointDue: boolean;
  readonly prefixes: readonly string[];
}

const slots = [0, 1] as const;
type Slot = (typeof slots)[number];

/** Offers each peer's tunnels what the plan allows, and collects their choices. */
export function layOut(own: NetworkPlan["own"], peers: readonly Peer[]): Layout {
  const relays = slots.map((slot) => peers.find(({ planned }) => planned.view.relaySlot === slot));
  const relayed = new Set(own.view.isRelayed === true ? peers.filter(({ planned }) => planned.view.isRelayed === true) : []);
  for (const peer of peers) offer(peer, relayed.has(peer) ? usableSlots(peer, relays) : []);

  // A relay node may send from the tunnel addresses of its slot, and from no other address of those that it carries.
  const carriedBy = (relay: Peer): readonly string[] =>
    slots
      .filter((slot) => relays[slot] === relay)
      .flatMap((slot) => [...relayed].filter((peer) => peer !== relay).map((peer) => `${peer.addresses.tunnels[slot]}/32`));
  return {
    direct: peers.map((peer) => wantedPeer(peer.path.direct, [...peer.planned.prefixes, ...carriedBy(peer)])),
    relayed: [...relayed].map((peer) => wantedPeer(peer.path.relayed, peer.planned.prefixes)),
    routes: [
      // These come first: without them, a detour would lead wg1's own packets into wg1.
      ...[...relayed].flatMap(({ addresses }): readonly TunnelRoute[] => [
        ...slots.map(
          (slot) => ({ prefix: `${addresses.tunnels[slot]}/32`, device: "direct", source: own.tunnels[slot] }) as const,
        ),
        { prefix: `${addresses.direct}/32`, device: "direct" },
      ]),
      ...peers.flatMap(({ planned, path }) => planned.prefixes.map((prefix) => ({ prefix, device: path.device }))),
    ],
  };
}

/** The relay nodes that can carry this peer. One that does not answer counts only if the other does not either. */
function usableSlots(peer: Peer, relays: readonly (Peer | undefined)[]): readonly Slot[] {
  const filled = slots.filter((slot) => relays[slot] !== undefined && relays[slot] !== peer);
  const working = filled.filter((slot) => relays[slot]?.path.state !== "broken");
  return working.length > 0 ? working : filled;
}

function offer({ planned: { view }, path, addresses }: Peer, usable: readonly Slot[]): void {
  const keysOf = (device: Device): readonly string[] => [
    ...new Set([view.keys?.[device], view.nextKeys?.[device]].filter(isKey)),
  ];
  path.direct.offer(keysOf("direct"), view.endpoints.filter(isEndpoint));
  path.relayed.offer(
    keysOf("relayed"),
    usable.map((slot) => relayedEndpoint(addresses.tunnels[slot])),
  );
  path.relayed.keepToOffered();
  path.allowDetour(usable.length > 0);
}

export const relayedEndpoint = (tunnelAddress: string): string => addressText({ host: tunnelAddress, port: relayedPort });

const wantedPeer = (tunnel: Tunnel, prefixes: readonly string[]): WantedPeer => ({
  ...tunnel.choice,
  isEndpointDue: tunnel.takeDueEndpoint(),
  prefixes,
});

/** Undefined if nothing differs. It names as little as it can, because a peer loses packets while its prefixes are written. */
export function diffDevice(
  state: DeviceState,
  key: KeyPair,
  port: number,
  wanted: readonly WantedPeer[],
): DeviceChange | undefined {
  const wantedPrefixes = new Set(wanted.flatMap(({ prefixes }) => prefixes));
  const peers = wanted.flatMap(({ key: peerKey, endpoint, isEndpointDue, prefixes }) => {
    const present = state.peers.get(peerKey);
    const held = new Set(present?.prefixes);
    // A prefix that goes to another peer is taken away by that peer's change.
    const setsPrefixes = prefixes.some((prefix) => !held.has(prefix)) || [...held].some((prefix) => !wantedPrefixes.has(prefix));
    const setsEndpoint = endpoint !== undefined && (isEndpointDue || present?.endpoint === undefined);
    if (!setsPrefixes && !setsEndpoint) return [];
    return { key: peerKey, ...(setsEndpoint && { endpoint }), ...(setsPrefixes && { prefixes }) };
  });
  const wantedKeys = new Set(wanted.map((peer) => peer.key));
  const removedKeys = [...state.peers.keys()].filter((peerKey) => !wantedKeys.has(peerKey));
  const own = { ...(state.publicKey !== key.publicKey && { privateKey: key.privateKey }), ...(state.port !== port && { port }) };
  const isSame = peers.length === 0 && removedKeys.length === 0 && Object.keys(own).length === 0;
  return isSame ? undefined : { ...own, peers, removedKeys };
}
