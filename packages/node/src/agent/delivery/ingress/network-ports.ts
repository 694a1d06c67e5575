/** What names, lasting addresses and the entrance need of the node's private network. `agent/network/ports.ts` explains the fields. */

/**
 * HAProxy gives up root, and workloads may run as `nobody`. So to send from one of the node's reserved addresses it takes a user that nothing
 * else has. These follow the tenants' range, which no distribution hands out either.
 */
export const proxyUids = { entrance: 0x7f_f0_00_00, agent: 0x7f_f0_00_01 } as const;

/** `localAddress` is the source of connections to a private address. Node's sockets take it under this name. */
export type Dialled<Target> = Target & { readonly localAddress?: string };

interface NetworkTarget {
  readonly address: string;
  readonly protocol: "tcp" | "udp";
  readonly port: number;
}

export interface RoutedForward {
  readonly port: number;
  readonly relayPort: number;
  readonly protocol: "http" | "tcp" | "udp";
  readonly isDirect: boolean;
  readonly role?: string;
  readonly sides: readonly {
    readonly workload: string;
    readonly weight: number;
    readonly instances: readonly { readonly host: string; readonly port: number }[];
  }[];
}

export interface RoutedAddress {
  readonly service: string;
  readonly host: string;
  readonly callers: readonly string[];
  readonly forwards: readonly RoutedForward[];
  readonly instances: readonly string[];
  readonly unready?: readonly string[];
}

export interface NetworkEnvironment {
  readonly lasting: readonly RoutedAddress[];
  readonly nodePorts: readonly (NetworkTarget & { readonly host: string; readonly isPublished: boolean })[];
  readonly publicPorts: readonly Omit<NetworkTarget, "address">[];
  readonly resolvers: readonly string[];
  readonly resolverPort: number;
  readonly dnsProxyClients: readonly string[];
}

export interface NetworkPorts {
  readonly tunnels:
    | {
        hasBeenOpen?(address: string): boolean;
        probePeers(names: readonly string[]): Promise<ReadonlyMap<string, number | null>>;
      }
    | undefined;
  pathTo(address: string): "open" | "broken" | "unknown";
  onPathChange(listener: () => void): void;
  /** Resolves when the kernel has the change, or has failed to take it. */
  setEnvironment(change: Partial<NetworkEnvironment>): Promise<void>;
}
