/** An agent's duty as data. The duties, and the table of contact, are those of members. */
import type { Duty } from "../member/transitions.ts";

export const agentTransitions = {
  AgentAdmitted: { from: ["joining"], to: "on-duty" },
  AgentDrainStarted: { from: ["on-duty"], to: "draining" },
  AgentDrained: { from: ["draining"], to: "decommissioned" },
  AgentDrainCancelled: { from: ["draining", "decommissioned"], to: "on-duty" },
  AgentShutdownStarted: { from: ["joining", "on-duty", "draining", "decommissioned"], to: "shutting-down" },
  AgentLeft: { from: ["shutting-down"], to: "shutting-down" },
} as const satisfies Record<string, { readonly from: readonly Duty[]; readonly to: Duty }>;

export type DutyEvent = keyof typeof agentTransitions;

export const allows = (duty: Duty, event: DutyEvent): boolean => agentTransitions[event].from.some((from) => from === duty);
export const isDrained = (duty: Duty): boolean => allows(duty, "AgentDrainCancelled");
