/** Which ports take connections only from the cluster's nodes (docs/internals/workloads.md). Agents load this file. */
import type { Template } from "./spec.ts";

/** The need of a workload whose node must filter for it. */
export const privatePortsNeed = "private-ports";

/** With this label set to "yes", a node that cannot filter runs such workloads with their ports open. */
export const publicPortsLabel = "allow-public-ports";

/** `isDefault`: the cluster has `[network] private_ports`. A bridged machine has its ports at its own address, where no node filters. */
export function privatePortsOf({ ports, vm }: Template, isDefault: boolean): Template["ports"] {
  if (vm?.network !== undefined) return [];
  return ports.filter((port) => port.private ?? (isDefault && port.host === undefined));
}

/**
 * Whether the node must keep this instance from the private ports of other tenants. All instances reach other nodes from their node's
 * address, so only the caller's node can tell them apart. A bridged machine has an address of its own, which no private port admits.
 */
export const isKeptToItsTenant = (template: Template, tenant: string | null, isDefault: boolean): boolean =>
  isDefault && tenant !== null && template.vm?.network === undefined;

export const needsPortFilter = (template: Template, tenant: string | null, isDefault: boolean): boolean =>
  privatePortsOf(template, isDefault).length > 0 || isKeptToItsTenant(template, tenant, isDefault);

/** The ports that the file opens to everybody. For a tenant only fixed ports count, because an operator has granted those. */
export function publishedPortsOf({ ports, vm }: Template, tenant?: string): Template["ports"] {
  if (vm?.network !== undefined) return [];
  return ports.filter((port) =>
    port.host === undefined ? port.private === false && tenant === undefined : port.private !== true,
  );
}
