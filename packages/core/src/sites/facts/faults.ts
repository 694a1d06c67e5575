/** What facts mean. Each function gives a sentence about what is wrong, or null. */
import type { World } from "../../kernel/world.ts";
import type { Bond, DrbdDevice, DrbdPeer, Tool } from "./events.ts";
import { bondsOf } from "./fresh.ts";
import { isReplicating, isUnknown } from "./protocol.ts";
import { nodeFacts, resourcesOf } from "./state.ts";

export const firstFault = <T>(all: readonly T[], fault: (one: T) => string | null): string | null =>
  all.map(fault).find((one) => one !== null) ?? null;

/** Without an LACP partner a bond says `up` and works on one link, so a ping does not show the fault. */
export function partnerFault({ name, up, lacp }: Bond): string | null {
  if (!up) return `bond ${name} has no link`;
  return lacp?.partner === null ? `bond ${name} has no LACP partner` : null;
}

export function portFault(bond: Bond): string | null {
  if (partnerFault(bond) !== null) return null;
  const { name, ports, lacp } = bond;
  const down = ports.find(({ up }) => !up);
  if (down !== undefined) return `port ${down.name} of bond ${name} has no link`;
  return lacp !== null && lacp.ports < ports.length ? `bond ${name} aggregates ${lacp.ports} of its ${ports.length} ports` : null;
}

/** More nodes with one resource's name are unrelated pairs that were set up alike. */
const copiesMax = 3;

/** The nodes that replicate with this one, as far as the names of their resources tell. */
function replicationPeers(world: World, node: string): readonly string[] {
  const row = world.get(nodeFacts, node)?.row;
  const shared = (row === undefined ? [] : resourcesOf(row)).filter(
    (one) => world.countBy(nodeFacts, "resource", one) <= copiesMax,
  );
  return [...new Set(shared.flatMap((one) => world.by(nodeFacts, "resource", one).map(({ id }) => id)))].filter(
    (id) => id !== node,
  );
}

/**
 * One end was flipped and the other was not. Cabled back to back, balance-rr against another mode loses half of the packets, while both
 * ends say `up`. Other modes may differ, because a switch can stand between them.
 */
export function modeFault(world: World, node: string, { name, mode }: Bond): string | null {
  if (mode !== "balance-rr") return null;
  return firstFault(replicationPeers(world, node), (peer) => {
    const bonds = bondsOf(world, peer);
    const other = isUnknown(bonds) ? undefined : bonds.find((bond) => bond.name === name && bond.mode !== mode);
    return other === undefined ? null : `bond ${name} is balance-rr, but ${other.mode} on its peer ${peer}`;
  });
}

export const deviceName = ({ resource, volume }: DrbdDevice): string => (volume === 0 ? resource : `${resource}/${volume}`);

/** A resync that is under way, paused or about to begin. */
export const isResyncing = ({ replication }: DrbdPeer): boolean => /Sync|WFBitMap/.test(replication);

export const splitBrainFault = (device: DrbdDevice): string | null =>
  device.peers.some(({ splitBrain }) => splitBrain) ? `DRBD resource ${deviceName(device)} has a split brain` : null;

/** After a verification both disks still say `UpToDate`, and DRBD repairs nothing by itself. */
export const outOfSyncFault = (device: DrbdDevice): string | null =>
  device.peers.some((peer) => peer.outOfSync && !peer.client && !isResyncing(peer))
    ? `DRBD resource ${deviceName(device)} has blocks out of sync, and no resync runs`
    : null;

export function copyFault(device: DrbdDevice): string | null {
  const name = `DRBD resource ${deviceName(device)}`;
  if (device.suspended) return `${name} has suspended its I/O`;
  if (device.disk !== "UpToDate" && !device.client && !device.peers.some(isResyncing))
    return `the disk of ${name} is ${device.disk}`;
  return firstFault(device.peers, (peer) => {
    if (!isReplicating(peer)) return `${name} does not replicate to ${peer.name}: it is ${peer.connection}`;
    return peer.disk === "UpToDate" || peer.client || isResyncing(peer)
      ? null
      : `the disk of ${name} on ${peer.name} is ${peer.disk}`;
  });
}

/** The worst fault. A resync is none: ask {@link isResyncing} too. */
export const deviceFault = (device: DrbdDevice): string | null =>
  splitBrainFault(device) ?? copyFault(device) ?? outOfSyncFault(device);

export function toolFault({ name, state, health, why }: Tool): string | null {
  if (health === "unknown") return `the state of ${name} is unknown: ${why}`;
  return health === "failed" ? `${name} is in the state ${state}` : null;
}
