/** A proposal as its reviewer sees it. The plan is made now, so the data at stake and the room on the nodes are those of this moment. */
import { operatorOf } from "@aether/core/internal/cluster/cluster/access";
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import { reject, type DecideContext, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import type { World } from "@aether/core/internal/kernel/world";
import type { Steps } from "@aether/core/internal/kernel/steps";
import { registry } from "@aether/core/internal/registry";
import type { ApplyRequest } from "@aether/core/internal/sources/apply/commands";
import type { Planned } from "@aether/core/internal/sources/apply/plan";
import type { Change } from "@aether/core/internal/sources/apply/shapes";
import { planForViewer } from "@aether/core/internal/sources/apply/viewer-plan";
import type { FileChange } from "@aether/core/internal/sources/file/routes";
import { hideChange } from "@aether/core/internal/sources/object/hidden-values";
import {
  approverRefusal,
  authorScopeRefusal,
  findProposal,
  planProposal,
  planRefusal,
} from "@aether/core/internal/sources/proposal/review";
import { summariseProposal, type ProposalShown } from "@aether/core/internal/sources/proposal/routes";
import { proposals, type OpenProposal } from "@aether/core/internal/sources/proposal/state";
import { planRefusal as scopeRefusal } from "@aether/core/internal/sources/scope/command-decisions";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { planTurns } from "@aether/store/internal/turns";
import { describeChanges, listGeneratedSecrets, noteMissingSecrets } from "./plan-file.ts";
import { asOperator, withFit, type PlanParts } from "./plan-handlers.ts";

export async function showProposal(parts: PlanParts, id: string, caller: Identity): Promise<ProposalShown | Rejection> {
  using pinned = parts.store.pinWorld();
  const { world } = pinned;
  const row = findProposal(world, caller, id);
  if ("rejected" in row) return row;
  const answer = (plan: ProposalShown["plan"], refusal: Rejection | null): ProposalShown => ({
    ...summariseProposal(id, row),
    plan,
    refusal: refusal && { reason: refusal.reason, message: refusal.message, hint: refusal.hint },
  });
  if (row.state !== "open") return answer(null, null);

  const context = { ...asOperator(parts, caller), authorScope: row.scope };
  const planned = await planTurns.run(planProposal(registry, world, row.request, context));
  if ("rejected" in planned) return answer(null, planned);
  // Another plan than the proposed one is not shown, because nobody can approve it.
  const refusal =
    planRefusal(id, row, planned.plan) ?? (await planTurns.run(authorScopeRefusal(registry, world, id, row, parts.clock())));
  if (refusal !== null) return answer(null, refusal);

  const visible = mayReadValues(caller) ? planned : await planTurns.run(hidePlan(world, row, planned, context));
  if ("rejected" in visible) return answer(null, visible);
  const plan = await withFit(parts, visible);
  const { changes, fit, stakes, questions } = plan;
  const missingSecrets = noteMissingSecrets(world, changes.flatMap(listSpecs), listGeneratedSecrets(changes), caller);
  const shown = {
    changes: describeChanges(plan),
    warnings: [...plan.warnings, ...(fit.warnings ?? [])],
    notes: [...plan.notes, ...noteOwner(row.request), ...missingSecrets],
    fit,
    ...(stakes && { stakes }),
    ...(questions && { questions }),
  };
  return answer(shown, approverRefusal(world, id, row, caller));
}

/** An ended proposal no longer has its request, and a stale one plans to something else. So the plan is made in the world of its submission. */
export async function showSubmittedChanges(
  parts: PlanParts,
  worldAt: (index: number) => Promise<{ readonly world: World } | Rejection>,
  id: string,
  caller: Identity,
): Promise<{ readonly changes: readonly FileChange[] } | Rejection> {
  const present = findProposal(parts.store.world, caller, id);
  if ("rejected" in present) return present;
  // A proposal's row changes twice: at its submission and at its end.
  const changedAt = (world: World): number => world.get(proposals, id)?.index ?? 0;
  const whileOpen = present.state === "open" ? parts.store : await worldAt(changedAt(parts.store.world) - 1);
  if ("rejected" in whileOpen) return whileOpen;
  const submission = await worldAt(changedAt(whileOpen.world));
  if ("rejected" in submission) return submission;
  const { world } = submission;
  const row = world.get(proposals, id)?.row;
  if (row?.state !== "open") return reject("not_found", `the log lacks the submission of proposal ${id}`, "see: aether events");

  // The rows of that time do not have the caller's scope. So the present ones admit the caller, and the plan is made as the author.
  const refusal = scopeRefusal(parts.store.world, caller, row.request);
  if (refusal !== null) return refusal;
  const context = { ...asOperator(parts, { ...caller, name: row.author }), authorScope: row.scope };
  const planned = await planTurns.run(planProposal(registry, world, row.request, context));
  if ("rejected" in planned) return planned;
  const visible = mayReadValues(caller) ? planned : await planTurns.run(hidePlan(world, row, planned, context));
  return "rejected" in visible ? visible : { changes: describeChanges(visible.plan) };
}

/** An operator's proposal tells which values change. A viewer could have made any other to try a guess, so there they are not compared. */
function* hidePlan(
  world: World,
  { author, request }: OpenProposal,
  planned: Planned,
  context: DecideContext,
): Steps<Pick<Planned, "plan" | "after"> | Rejection> {
  if (operatorOf(world, author)?.role !== "operator") return yield* planForViewer(registry, world, request, context);
  return { ...planned, plan: { ...planned.plan, changes: planned.plan.changes.map(hideChange) } };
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
