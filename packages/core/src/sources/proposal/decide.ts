/**
 * The rules of proposals. An approval plans the stored request again, in the approver's name, and writes that plan only if it has the stored
 * revision. So it does nothing that the approver could not do with `aether apply`, and nothing but what was shown.
 */
import { nothing, reject, type CommandType, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import type { Steps } from "../../kernel/steps.ts";
import { ApproveProposal, ExpireProposal, RejectProposal, SubmitProposal } from "./commands.ts";
import { ProposalApproved, ProposalExpired, ProposalForgotten, ProposalRejected } from "./events.ts";
import { approverRefusal, authorScopeRefusal, findProposal, planProposal, planRefusal, reviewerRefusal } from "./review.ts";
import { dueTimeOf, proposals, type OpenProposal } from "./state.ts";
import { decideSubmission } from "./submit.ts";

export const proposalRules = (registry: () => Registry): readonly CommandType[] => [
  SubmitProposal.decidedInSteps((world, command, context) => decideSubmission(registry(), world, command, context)),
  ApproveProposal.decidedInSteps((world, { id }, context) => decideApproval(registry(), world, id, context)),
  RejectProposal.decidedBy((world, { id, reason = "" }, context) => {
    const row = findOpenProposal(world, id, context);
    if ("rejected" in row) return row;
    const refusal = context.actor.name === row.author ? null : reviewerRefusal(world, id, context.actor);
    return refusal === null ? { events: [ProposalRejected.of(id, { reason })] } : { ...refusal, hint: `ask ${row.author}` };
  }),
  ExpireProposal.decidedBy((world, { id }, { at }) => {
    const row = world.get(proposals, id)?.row;
    if (row === undefined || at < dueTimeOf(row)) return nothing;
    return { events: [row.state === "open" ? ProposalExpired.of(id, {}) : ProposalForgotten.of(id, {})] };
  }),
];

function* decideApproval(registry: Registry, world: World, id: string, context: DecideContext): Steps<Decision> {
  const row = findOpenProposal(world, id, context);
  if ("rejected" in row) return row;
  const planned =
    approverRefusal(world, id, row, context.actor) ??
    (yield* planProposal(registry, world, row.request, { ...context, authorScope: row.scope }));
  if ("rejected" in planned) return planned;
  const approved = ProposalApproved.of(id, { author: row.author, revision: row.revision });
  const refusal = planRefusal(id, row, planned.plan) ?? (yield* authorScopeRefusal(registry, world, id, row, context.at));
  return refusal ?? { events: [approved, ...planned.events] };
}

function findOpenProposal(world: World, id: string, { actor, at }: DecideContext): OpenProposal | Rejection {
  const row = findProposal(world, actor, id);
  if ("rejected" in row) return row;
  // The controller records an expiry a moment after its time.
  if (row.state === "open" && at < row.expires) return row;
  const outcome = row.state === "open" || row.state === "expired" ? "has expired" : `was ${row.state} by ${row.ended.by}`;
  return reject("illegal_transition", `proposal ${id} ${outcome}`, `see: aether proposal show ${id}`);
}
