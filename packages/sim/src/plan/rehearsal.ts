/** The profile `rehearsals`: a run with workloads whose only fault is the loss that it has rehearsed. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import { quietMembers } from "./outages.ts";

/** `plan` has no faults. */
export function withRehearsal<P extends { readonly seed: number; readonly agents?: AgentsPlan }>(plan: P) {
  const draw = makeStream(plan.seed, "plan/rehearsals");
  const members = draw.pick([1, 1, 3]);
  // Only hosts with an agent die, and the loss of a single member would always end the same way.
  const onMembers = members === 1 ? 0 : members;
  const hosts = { boxes: 5 - onMembers + draw.below(2), onMembers, calm: false, drainsPerS: 0 };
  return {
    ...plan,
    ...quietMembers,
    ...(plan.agents && { agents: { ...plan.agents, ...hosts } }),
    members,
    profile: "rehearsals",
  } as const;
}
