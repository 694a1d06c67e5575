/**
 * A Node's `spec.providerID`: aether://vm/HOSTNAME or aether://metal/MACHINE. It holds no uid, node or cluster, so it outlasts a move between
 * management clusters, a migration and a restore. A virtual machine's host name is WORKLOAD-SLOT, which cloud-init knows.
 */
export const vmProviderId = (workload: string, slot = 0): string => `aether://vm/${workload}-${slot}`;
export const metalProviderId = (machine: string): string => `aether://metal/${machine}`;
