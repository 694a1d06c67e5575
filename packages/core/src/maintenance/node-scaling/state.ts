/** The agents that the leader has added for demand. It removes no others. */
import type { AgentRow } from "../../cluster/agent/state.ts";
import type { Table } from "../../kernel/world.ts";
import type { AddedAgentEvent, MachineOrder } from "./events.ts";

export interface AddedAgentRow extends MachineOrder {
  /** How often its drain was undone, because its work did not fit elsewhere after all. */
  readonly failedDrains: number;
}

export const addedAgents: Table<AddedAgentRow> = { name: "added-agent" };

/** The reason of the leader's own drains. It is stored in logs. */
export const spareReason = "its work fits on other nodes";

export const isLeavingAsSpare = ({ duty, reason }: AgentRow): boolean =>
  (duty === "draining" || duty === "decommissioned") && reason === spareReason;

export function evolveAddedAgent(row: AddedAgentRow | undefined, event: AddedAgentEvent): AddedAgentRow | undefined {
  if (event.type === "AddedAgentReleased") return undefined;
  if (event.type === "SpareAgentKept") return row && { ...row, failedDrains: row.failedDrains + Number(event.hasFailed) };
  const { type: _type, v: _v, id: _id, ...order } = event;
  return { ...order, failedDrains: 0 };
}
