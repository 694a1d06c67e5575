/** The profile `rehearsals`: a run with workloads whose only fault is the loss that it has rehearsed. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import { quietMembers } from "./outages.ts";

/** `plan` has no faults. */
export function withRehearsal<P extends { readonly seed: number; readonly agents?: AgentsPlan }>(plan: P) {
  const draw = makeStream(plan.seed, "plan/rehearsals");
  const members = draw.pick([1, 1, 3]);
  const hosts = { boxes: 2 + draw.below(3), onMembers: members, calm: false, drainsPerS: 0 };
  return {
    ...plan,
    ...quietMembers,
    ...(plan.agents && { agents: { ...plan.agents, ...hosts } }),
    members,
    profile: "rehearsals",
  } as const;
}
