/** What a node's lasting addresses lead to. A relay outlives upgrades, so later releases must keep to this shape. */
import type { InstanceCheck } from "@aether/core/internal/delivery/routing/spec";
import type { HostPort } from "@aether/core/internal/kernel/address";
import type { Dialled } from "../ingress/network-ports.ts";

/** `claimant` is set behind the address of a role: the instance's id, and the check by which it claims the role. */
export interface Target extends Dialled<HostPort> {
  readonly claimant?: { readonly id: string; readonly check: InstanceCheck; readonly isReported?: boolean };
}

/** A release with its share, and at least one instance. */
export interface Side {
  readonly workload: string;
  readonly weight: number;
  readonly instances: readonly Target[];
}

/** One port of a lasting address. */
export interface Forward {
  readonly service: string;
  readonly host: string;
  /** What workloads dial. */
  readonly port: number;
  /** Where the relay listens. It differs from `port` where the kernel translates. */
  readonly relayPort: number;
  readonly protocol: "http" | "tcp" | "udp";
  /** The kernel leads connections straight to the instances. */
  readonly isDirect: boolean;
  /** The container networks that may dial it, beside the node itself. */
  readonly subnets: readonly string[];
  readonly sides: readonly Side[];
  /** The relay checks the instances itself, and leads only to those that have this role. */
  readonly role?: string;
}

/** table.json in the relay's folder. */
export interface RelayTable {
  /** The agent's data folder. The relay ends when that is gone. */
  readonly dataDir: string;
  readonly forwards: readonly Forward[];
}

export const trafficSocket = "traffic.sock";

/** As `aetherd agent --relay`, it runs the relay. */
export const relayFlag = "--relay";
