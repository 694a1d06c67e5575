/** What an agent says of the private network: its receipt, and its answers to questions. */
import type { PublicKeys } from "./view-key.ts";

/** How a task is joined to its node's router. "host": it stays in the host's network, or in its container engine's. */
export type NetworkLink = "veth" | "tap" | "host";

/** The receipt of "network-node/NAME". "loopback": a node of a local cluster, which needs no router. */
export type NetworkReport =
  | RouterReport
  | { readonly state: "unavailable"; readonly why: string }
  | { readonly state: "loopback" };

export interface RouterReport {
  readonly state: "ready";
  readonly engine: "kernel" | "wireguard-go";
  readonly keys: PublicKeys;
  readonly nextKeys?: PublicKeys;
  /** The `rotation` of its view that it has completed, or 0. */
  readonly rotated: number;
  /** The peers that hold its rotation up: their agents are down, or have not heard of `nextKeys`. */
  readonly rotationWaitsFor?: readonly string[];
  readonly endpoints: readonly string[];
  readonly isBehindNat: boolean;
  /** It sends to some peer through a relay node, and so must stay in the group `relayed:`. */
  readonly usesRelay?: true;
  /** The blocks that its router has. After a recovery the log may know others. */
  readonly blocks: readonly string[];
  /** Why the kernel does not have the newest view. The node then holds back addresses, as a lost one does. */
  readonly fault?: string;
  readonly brokenPaths: readonly BrokenPath[];
  readonly refusals: readonly Refusal[];
}

/** "silent": no handshake. "small-packets-only": small probes are answered, and those of full size are not. */
export interface BrokenPath {
  readonly peer: string;
  readonly cause: "silent" | "small-packets-only";
}

/** Connections of the last 24 hours that the files do not allow. */
export interface Refusal {
  /** The id of a service or workload; or an IP address, where the node knows no name. */
  readonly caller: string;
  readonly callee: string;
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  readonly reason: "not-used" | "port-not-declared" | "no-internet" | "blocked" | "node-service";
  /** It was let through, because the cluster only counts. */
  readonly wasAllowed: boolean;
  readonly count: number;
}

/** Its body is `{peers?: string[]}`, and its answer `PeerStatus[]`. */
export const peersTopic = "network-peers";

export interface PeerStatus {
  readonly peer: string;
  /** The relay node that this node sends through. Null: directly. */
  readonly via: string | null;
  readonly endpoint: string | null;
  readonly handshakeAgeMs: number | null;
  /** Of the latest probe of full size. Null: it got no answer. */
  readonly roundTripMs: number | null;
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** Its body is a `ConnectRequest`, and its answer a `ConnectAnswer`. */
export const connectTopic = "network-connect";

/** One TCP connection to an address of the range, with the rights of a task of this node, or with those of its entrance. */
export interface ConnectRequest {
  readonly from: { readonly placement: string } | "entrance";
  readonly address: string;
  readonly port: number;
}

export interface ConnectAnswer {
  readonly outcome: "connected" | "refused" | "unreachable" | "timed-out";
  readonly tookMs: number;
  /** The task has no namespace of its own, so its node has called from the `agent` address, which reaches only declared ports. */
  readonly isFromNode: boolean;
  /** The index of the view that the node's kernel has. */
  readonly appliedIndex: number;
}

/** A receipt goes into the log, so its lists are short. One caller's scan of ports must not hide the others. */
export const reportLimits = { brokenPaths: 16, rotationWaitsFor: 8, refusals: 32, refusalsOfCaller: 4 } as const;

/** The refusals that fit into a receipt, the most frequent first. */
export function selectRefusals(all: readonly Refusal[]): readonly Refusal[] {
  const selected = new Array<Refusal>();
  for (const refusal of all.toSorted((a, b) => b.count - a.count)) {
    if (selected.length === reportLimits.refusals) break;
    const ofCaller = selected.filter(({ caller }) => caller === refusal.caller);
    if (ofCaller.length < reportLimits.refusalsOfCaller) selected.push(refusal);
  }
  return selected;
}
