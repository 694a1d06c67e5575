/** `[network]`: who reaches the ports of workloads. All arguments are configurations as `redactConfiguration` writes them. */

/** The keys as the file and the log have them. */
export interface NetworkSection {
  readonly private_ports?: boolean;
  readonly allow_from?: readonly string[];
}

type Stored = { readonly network?: NetworkSection } | null | undefined;

/** The feature level at which members and agents know the section. */
export const networkFeatureLevel = 7;

export const networkSectionIn = (configuration: unknown): NetworkSection => (configuration as Stored)?.network ?? {};

export const hasPrivatePorts = (configuration: unknown): boolean => networkSectionIn(configuration).private_ports === true;

/**
 * A file that leaves `private_ports` out keeps what the cluster has. Otherwise an old file, or the command of an older release, would open
 * the ports again without anybody having asked for that.
 */
export function keepPrivatePorts(wanted: unknown, inForce: unknown): unknown {
  const kept = networkSectionIn(inForce).private_ports;
  const stated = networkSectionIn(wanted);
  if (kept === undefined || stated.private_ports !== undefined) return wanted;
  return { ...(wanted as object), network: { private_ports: kept, ...stated } };
}
