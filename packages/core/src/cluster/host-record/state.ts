/** What is installed on which of a cluster's own hosts: one row, whose id is the cluster's name. The configuration has the hosts themselves. */
import type { Table } from "../../kernel/world.ts";
import type { HostsRecorded } from "./events.ts";

export type HostRecord = Pick<typeof HostsRecorded.Type, "nodes" | "installations">;

export interface HostRecordRow extends HostRecord {
  /** Counts the changes, from 1. */
  readonly revision: number;
}

export const hostRecords: Table<HostRecordRow> = { name: "host-record" };

export const emptyHostRecord: HostRecordRow = { revision: 0, nodes: [], installations: [] };

export const evolveHostRecord = (
  row: HostRecordRow | undefined,
  { nodes, installations }: typeof HostsRecorded.Type,
): HostRecordRow => ({
  revision: (row?.revision ?? 0) + 1,
  nodes,
  installations,
});
