/** A proposal as its reviewer sees it. The plan is made now, so the data at stake and the room on the nodes are those of this moment. */
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { registry } from "@aether/core/internal/registry";
import type { ApplyRequest } from "@aether/core/internal/sources/apply/commands";
import type { Change } from "@aether/core/internal/sources/apply/shapes";
import { approverRefusal, authorScopeRefusal, findProposal, planRefusal } from "@aether/core/internal/sources/proposal/review";
import { summariseProposal, type ProposalShown } from "@aether/core/internal/sources/proposal/routes";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { describeChange, listGeneratedSecrets, noteMissingSecrets } from "./plan-file.ts";
import { makePlan, type PlanParts } from "./plan-handlers.ts";

export async function showProposal(parts: PlanParts, id: string, caller: Identity): Promise<ProposalShown | Rejection> {
  const { world } = parts.store;
  const row = findProposal(world, caller, id);
  if ("rejected" in row) return row;
  const answer = (plan: ProposalShown["plan"], refusal: Rejection | null): ProposalShown => ({
    ...summariseProposal(id, row),
    plan,
    refusal: refusal && { reason: refusal.reason, message: refusal.message, hint: refusal.hint },
  });
  if (row.state !== "open") return answer(null, null);

  const plan = await makePlan(parts, row.request, caller, row);
  if ("rejected" in plan) return answer(null, plan);
  // Another plan than the proposed one is not shown, because nobody can approve it.
  const refusal = planRefusal(id, row, plan) ?? authorScopeRefusal(registry, world, id, row, parts.clock());
  if (refusal !== null) return answer(null, refusal);

  const { changes, fit, stakes, questions } = plan;
  const missingSecrets = noteMissingSecrets(world, changes.flatMap(listSpecs), listGeneratedSecrets(changes), caller);
  const shown = {
    changes: changes.map(describeChange),
    warnings: [...plan.warnings, ...(fit.warnings ?? [])],
    notes: [...plan.notes, ...noteOwner(row.request), ...missingSecrets],
    fit,
    ...(stakes && { stakes }),
    ...(questions && { questions }),
  };
  return answer(shown, approverRefusal(world, id, row, caller));
}

function listSpecs({ kind, after }: Change): readonly WorkloadSpec[] {
  if (after === null) return [];
  if (kind === "workload") return [after as WorkloadSpec];
  const { services, jobs = [] } = after as DeclaredApplication;
  return [...services.map(({ content }) => content.spec), ...jobs.map(({ spec }) => spec)];
}

/** No changed key shows the owner. */
function noteOwner({ owner, onDrift }: ApplyRequest): readonly string[] {
  if (owner === undefined) return [];
  const drift = onDrift === undefined ? "" : `, and the cluster will ${onDrift} changes by others`;
  return [`these objects will belong to the owner ${owner}${drift}`];
}
