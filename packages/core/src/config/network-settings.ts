/** `[network]`: who reaches the ports of workloads. All arguments are configurations as `redactConfiguration` writes them. */

/** The keys as the file and the log have them. */
export interface NetworkSection {
  readonly private_ports?: boolean;
  readonly allow_from?: readonly string[];
  readonly admin_from?: readonly string[];
  readonly mode?: NetworkMode | "off";
  readonly range?: string;
  readonly port?: number;
  readonly blocked?: readonly string[];
}

/** "counting": the nodes' ports stay open, and their undeclared use is counted. Private addresses are closed in both modes. */
export type NetworkMode = "counting" | "enforcing";

/** The private network's keys, with their defaults. They are part of the cluster's thing, and absent while the network is off. */
export interface NetworkSettings {
  readonly mode: NetworkMode;
  readonly range: string;
  /** WireGuard's UDP port on every node. */
  readonly port: number;
  /** Addresses and subnets that no workload reaches. */
  readonly blocked: readonly string[];
}

export const networkDefaults = {
  range: "10.112.0.0/12",
  port: 7_401,
  /** Where the clouds serve a machine's metadata and credentials. */
  blocked: ["169.254.0.0/16", "168.63.129.16", "100.100.100.200", "fd00:ec2::254"],
} as const;

type Stored = { readonly network?: NetworkSection } | null | undefined;

export const networkSectionIn = (configuration: unknown): NetworkSection => (configuration as Stored)?.network ?? {};

/** Undefined while the private network is off. */
export function networkSettingsIn(configuration: unknown): NetworkSettings | undefined {
  const { mode = "off", range, port, blocked } = { ...networkDefaults, ...networkSectionIn(configuration) };
  return mode === "off" ? undefined : { mode, range, port, blocked };
}

/** What a machine with an agent must have installed for this configuration. */
export type NetworkTools = "none" | "nftables" | "wireguard";

export function networkToolsIn(configuration: unknown): NetworkTools {
  if (networkSettingsIn(configuration) !== undefined) return "wireguard";
  return networkSectionIn(configuration).private_ports === true ? "nftables" : "none";
}
