/** A node whose disk is full says so in a warning of its report. An agent loads this file, so it imports only types. */
import type { AgentRow } from "./state.ts";

/** The name of the warning. */
export const diskFull = "disk-full";

/** What the node lacks, or undefined while its disk has room. */
export const whyDiskIsFull = (row: Pick<AgentRow, "report">): string | undefined =>
  row.report?.state.warnings?.find(({ name }) => name === diskFull)?.why;
