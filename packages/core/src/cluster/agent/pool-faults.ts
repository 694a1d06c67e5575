/** The alert about a node's storage pools, from what its agent reports. */
import type { Condition } from "../../kernel/condition.ts";
import { agentLifecycle, type AgentRow } from "./state.ts";

export const poolFaultsOf = (row: AgentRow | undefined) =>
  row !== undefined && agentLifecycle(row) === "active" ? (row.report?.state.poolFaults ?? []) : [];

export const storagePoolLow: Condition<AgentRow> = {
  name: "storage-pool-low",
  about: "a ZFS pool, a thin pool or a disk with qcow2 volumes has less free space than its reserve",
  severity: "critical",
  forMs: 0,
  check(row, node) {
    const names = poolFaultsOf(row).flatMap(({ name, isLow }) => (isLow ? name : []));
    if (names.length === 0) return null;
    return {
      summary: `${names.join(" and ")} on ${node} is nearly full, so scheduled snapshots there are removed and new ones refused`,
      next: {
        when: "to see its free space; then add a disk, or remove snapshots or volumes",
        command: `aether node show ${node}`,
      },
      needsPerson: true,
    };
  },
};
