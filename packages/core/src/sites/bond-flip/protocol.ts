/** What the cluster and the two ends of a bond tell each other (docs/internals/sites.md). The agent loads it, so it holds no Schema. */
import type { Bond, DrbdDevice } from "../facts/events.ts";

export const bondFlipKind = "bond-flip";

export const flipModes = ["active-backup", "balance-rr", "balance-xor", "802.3ad"] as const;
export type FlipMode = (typeof flipModes)[number];

/** The coordinator's disk records whether the flip stands. The participant follows it. */
export type FlipRole = "coordinator" | "participant";

export interface FlipOrder {
  readonly bond: string;
  readonly from: FlipMode;
  readonly to: FlipMode;
  readonly role: FlipRole;
  readonly ports: readonly string[];
  /** The port that is to be active, for the mode active-backup. */
  readonly primary: string | null;
  readonly udpPort: number;
  readonly confirmWithinMs: number;
  readonly linkTimeoutMs: number;
  readonly maxLossPercent: number;
  /** The addresses of both ends on the bond. Null until both are staged. */
  readonly path: { readonly own: string; readonly peer: string } | null;
}

export interface StageFacts {
  /** Of the bond, and of the VLANs and bridges on it, as "10.0.0.1/24". */
  readonly addresses: readonly string[];
  readonly manager: "systemd-networkd" | "netplan";
  /** Those that a confirmed flip writes. */
  readonly files: readonly string[];
}

export interface ProbeFacts {
  readonly sent: number;
  readonly lost: number;
}

/** The time that an end has to be armed, and then again to get its order to flip. */
export const armWithinMs = 120_000;

/**
 * Why the bond does not work in this mode on all these ports, or null. Packets that pass prove little: without a partner, or with a port
 * outside the aggregator, Linux goes on with one link.
 */
export function bondFault(bond: Bond | null, mode: string, ports: readonly string[]): string | null {
  if (bond === null) return "does not exist";
  if (bond.mode !== mode) return `has the mode ${bond.mode}, not ${mode}`;
  const names = bond.ports.map(({ name }) => name).toSorted();
  if (names.join() !== ports.toSorted().join()) return `has the ports ${names.join(", ") || "none"}, not ${ports.join(", ")}`;
  const down = bond.ports.find(({ up }) => !up);
  if (down !== undefined) return `has no link at ${down.name}`;
  if (mode !== "802.3ad") return null;
  if (bond.lacp?.partner == null) return "has no LACP partner";
  return bond.lacp.ports < ports.length ? `aggregates ${bond.lacp.ports} of its ${ports.length} ports` : null;
}

/** A resource with one copy is `StandAlone`. A site flips its bond before it adds the second. */
export const isReplicated = ({ peers }: DrbdDevice): boolean =>
  peers.some(({ connection, splitBrain }) => connection !== "StandAlone" || splitBrain);

/** Why a replicated device is not whole at all its ends, or null. Those of `required` count although they are `StandAlone`. */
export function replicationFault(devices: readonly DrbdDevice[], required: readonly string[] = []): string | null {
  for (const device of devices.filter((each) => isReplicated(each) || required.includes(each.resource))) {
    const states = [
      !device.client && device.disk !== "UpToDate" && `its disk is ${device.disk}`,
      ...device.peers.flatMap((peer) => [
        peer.splitBrain && "it has a split brain",
        peer.connection !== "Connected" && `it is ${peer.connection}`,
        peer.replication !== "Established" && `it is ${peer.replication}`,
        !peer.client && peer.disk !== "UpToDate" && `its peer's disk is ${peer.disk}`,
        !peer.client && peer.outOfSync && "it has blocks out of sync",
      ]),
    ];
    const state = states.find((each) => each !== false);
    if (state !== undefined) return `DRBD resource ${device.resource} is not up to date: ${state}`;
  }
  return null;
}
