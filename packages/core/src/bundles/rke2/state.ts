/** An RKE2 cluster as an operator has declared it, and each node's part in one (docs/internals/bundles.md). */
import { foreignEvent } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { Rke2ClusterEvent, Rke2Host, Rke2Node, Rke2NodeEvent, Rke2Selection } from "./events.ts";

export interface Rke2ClusterRow {
  readonly selection: Rke2Selection;
  /** The one host that may start the cluster. Once it is chosen it never changes. */
  readonly first: Rke2Host | null;
}

export const rke2Clusters: Table<Rke2ClusterRow, "role"> = {
  name: "rke2-cluster",
  indexes: { role: ({ selection }) => rolesOf(selection) },
};

export const rolesOf = ({ serverRole, agentRoles }: Rke2Selection): readonly string[] => [serverRole, ...agentRoles];

export function evolveRke2Cluster(row: Rke2ClusterRow | undefined, event: Rke2ClusterEvent): Rke2ClusterRow | undefined {
  switch (event.type) {
    case "Rke2ClusterSet":
      return { selection: event.selection, first: row?.first ?? null };
    case "Rke2FirstServerChosen":
      if (row?.first !== null) throw new Error(`RKE2 cluster ${event.id} does not exist, or has a first server already`);
      return { ...row, first: event.first };
    case "Rke2ClusterRemoved":
      return undefined;
    default:
      throw foreignEvent("rke2-cluster", event);
  }
}

/** By the node's name. The index `serving` has a cluster's installed servers. */
export const rke2Nodes: Table<Rke2Node, "cluster" | "serving"> = {
  name: "rke2-node",
  indexes: { cluster: ({ cluster }) => [cluster], serving: ({ cluster, serves }) => (serves === null ? [] : [cluster]) },
};

export const evolveRke2Node = (_row: Rke2Node | undefined, event: Rke2NodeEvent): Rke2Node | undefined =>
  event.type === "Rke2NodeAdmitted" ? event.node : undefined;
