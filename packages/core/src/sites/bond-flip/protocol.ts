/** What the cluster and the two ends of a bond tell each other (docs/internals/sites/bond-flip.md). The agent loads it, so it holds no Schema. */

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

/** What a flip reads of a bond. */
export interface BondLink {
  readonly mode: string;
  readonly ports: readonly { readonly name: string; readonly isUp: boolean; readonly isAggregated: boolean }[];
  readonly activePort: string | null;
  /** Whether an LACP partner answers. */
  readonly hasPartner: boolean;
}

/**
 * Why the bond does not work in this mode on all these ports, or null. Packets that pass prove little: without a partner, or with a port
 * outside the aggregator, Linux goes on with one link.
 */
export function bondFault(link: BondLink | null, mode: string, ports: readonly string[]): string | null {
  if (link === null) return "does not exist";
  if (link.mode !== mode) return `has the mode ${link.mode}, not ${mode}`;
  const names = link.ports.map(({ name }) => name).toSorted();
  if (names.join() !== ports.toSorted().join()) return `has the ports ${names.join(", ") || "none"}, not ${ports.join(", ")}`;
  const down = link.ports.find(({ isUp }) => !isUp);
  if (down !== undefined) return `has no link at ${down.name}`;
  if (mode !== "802.3ad") return null;
  if (!link.hasPartner) return "has no LACP partner";
  const apart = link.ports.find(({ isAggregated }) => !isAggregated);
  return apart === undefined ? null : `has ${apart.name} outside its active aggregator`;
}
