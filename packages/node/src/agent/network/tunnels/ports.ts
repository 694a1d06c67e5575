/** What the tunnels need of their machine. The agent and a simulation differ only in these. */
import type { RouterReport } from "@aether/core/internal/network/protocol/report";
import type { AgentClock, AgentPorts } from "../../ports.ts";

/** "direct" is wg0, whose socket is the host's. "relayed" is wg1, whose packets travel inside wg0. */
export type Device = "direct" | "relayed";

export interface TunnelPorts {
  readonly clock: AgentClock;
  readonly log: AgentPorts["log"];
  readonly kernel: TunnelKernel;
  readonly datagrams: Datagrams;
  /** `read` gives null for a missing file, and throws for a damaged one. `save` resolves when the content is durable. */
  readonly files: { read<T>(file: string): Promise<T | null>; save(file: string, content: unknown): Promise<void> };
  readonly makeKey: () => KeyPair;
  readonly whereabouts: () => Whereabouts;
  /** Whether a leader has confirmed a heartbeat a moment ago. */
  readonly isInContact: () => boolean;
  /** The report has changed, or the state of a path. */
  readonly onChange: () => void;
}

/** In Base64. */
export interface KeyPair {
  readonly privateKey: string;
  readonly publicKey: string;
}

/** What a node knows of its own IP addresses. */
export interface Whereabouts {
  /** AETHER_NETWORK_ENDPOINT: "IP" or "IP:PORT". */
  readonly configured: string | undefined;
  readonly workloadAddress: string | undefined;
  readonly seenFrom: string | undefined;
  /** Those of its interfaces. */
  readonly local: readonly string[];
}

export interface TunnelKernel {
  /** Makes wg0 if it is missing, and wg1 if that is needed too. */
  read(needsRelayed: boolean): Promise<KernelState>;
  change(device: Device, change: DeviceChange): Promise<void>;
  /** These become the only routes that lead into the two interfaces. A route that changes is never absent. */
  setRoutes(routes: readonly TunnelRoute[]): Promise<void>;
}

export interface KernelState {
  readonly engine: RouterReport["engine"];
  readonly direct: DeviceState;
  readonly relayed: DeviceState | undefined;
}

export interface DeviceState {
  readonly publicKey: string | undefined;
  readonly port: number;
  /** By public key. */
  readonly peers: ReadonlyMap<string, PeerState>;
}

export interface PeerState {
  readonly endpoint: string | undefined;
  readonly prefixes: readonly string[];
  readonly handshakeAgeMs: number | null;
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** It is carried out in the order of its fields. What is absent stays as it is. */
export interface DeviceChange {
  readonly privateKey?: string;
  readonly port?: number;
  /** A prefix that another peer has is taken from it. */
  readonly peers: readonly { readonly key: string; readonly endpoint?: string; readonly prefixes?: readonly string[] }[];
  readonly removedKeys: readonly string[];
}

export interface TunnelRoute {
  readonly prefix: string;
  readonly device: Device;
  readonly source?: string;
}

/** UDP to and from the port of probes. */
export interface Datagrams {
  /** Listens at these addresses, and at no others. It can be repeated. */
  listen(addresses: readonly string[], answer: (from: string, text: string) => string | undefined): Promise<void>;
  /** It never rejects. "refused": the other host has said that nobody listens there. */
  exchange(from: string, to: string, text: string, withinMs: number): Promise<{ readonly text: string } | "refused" | "silent">;
  close(): void;
}
