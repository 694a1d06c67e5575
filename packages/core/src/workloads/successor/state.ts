/** A successor: the node that is to run an instance next, chosen while the instance still runs. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Stored, Table } from "../../kernel/world.ts";
import { workloadOf } from "../placement/state.ts";
import type { SuccessorChosen, SuccessorEvent } from "./events.ts";

export interface SuccessorRow extends Omit<typeof SuccessorChosen.Type, "type" | "v" | "id"> {
  readonly chosen: { readonly index: number; readonly at: number };
  /** Null until the node's first attempt to load the inputs has ended. */
  readonly report: { readonly stamp: Stamp; readonly fault: string | null; readonly isFinal?: true } | null;
}
export type Successor = Stored<SuccessorRow>;

export const successors: Table<SuccessorRow, "workload" | "node" | "tenant" | "port" | "volume"> = {
  name: "successor",
  indexes: {
    workload: (row) => [workloadOf(row.replaces)],
    node: (row) => [row.node],
    tenant: (row) => (row.tenant === undefined ? [] : [row.tenant]),
    port: ({ node, ports = [] }) => ports.map((port) => `${node}:${port}`),
    volume: ({ growingVolumes = [] }) => growingVolumes.map(({ id }) => id),
  },
};

export const successorId = (workload: string, slot: string): string => `${workload}.${slot}`;

export function evolveSuccessor(
  row: SuccessorRow | undefined,
  event: SuccessorEvent,
  { index, at }: EventContext,
): SuccessorRow | undefined {
  switch (event.type) {
    case "SuccessorChosen": {
      const { type: _type, v: _v, id: _id, ...choice } = event;
      return { ...choice, chosen: { index, at }, report: null };
    }
    case "SuccessorReported":
      return row && { ...row, report: { stamp: event.stamp, fault: event.fault, ...(event.isFinal && { isFinal: true }) } };
    case "SuccessorReleased":
      return undefined;
    default:
      throw foreignEvent("successor", event);
  }
}
