/** Plans objects on this member's world, and asks the nodes whether the new instances would find room. */
import type { DecideContext, Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import { registry } from "@aether/core/internal/registry";
import { estimateDrain, estimateFit, listBidders, listDemands, listDrainDemands } from "@aether/core/internal/sources/apply/fit";
import { estimateMoves, listMoveBidders, listVolumeSets } from "@aether/core/internal/migration/volume/drain-estimate";
import { planObjects, type Planned, type PlanRequest } from "@aether/core/internal/sources/apply/plan";
import { applyRoutes } from "@aether/core/internal/sources/apply/routes";
import type { DrainFit, PlanAnswer } from "@aether/core/internal/sources/apply/shapes";
import { previewStakes, viewerPreviewRefusal } from "@aether/core/internal/sources/apply/preview-stakes";
import { planForViewer } from "@aether/core/internal/sources/apply/viewer-plan";
import { stakesRoutes } from "@aether/core/internal/sources/data-guard/routes";
import { planTurns } from "@aether/store/internal/turns";
import { readPoint, type OperationDeps } from "../cluster/gateway/operations.ts";
import type { AgentParts } from "../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import { askForBids } from "../workloads/scheduler/ask-for-bids.ts";
import { backupPolicyOf } from "@aether/core/internal/workloads/spec/default-backup";
import { operatorRoutes } from "@aether/core/internal/identity/operator/routes";
import { listReach, warnOfLeftovers } from "@aether/core/internal/sources/scope/reach";
import { warnOfNetwork } from "@aether/core/internal/sources/scope/network";
import { unsealFor } from "../workloads/secrets/compare.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";

export type PlanParts = WorldParts & AgentParts & { readonly secrets: Pick<MemberSecrets, "keyring"> };

export const scopeReachHandler: Handler<OperationDeps> = handle(operatorRoutes.routes.reach, async (d, { query }) => {
  const at = await readPoint(d, "linearizable");
  const scope = { applications: query.applications.split(",") };
  if (typeof at !== "number") return at;
  const { world } = d.store;
  return {
    applications: listReach(registry, world, scope),
    warnings: [...warnOfLeftovers(registry, world, scope), ...warnOfNetwork(world)],
  };
});

export const planHandlers: readonly Handler<PlanParts>[] = [
  handle(applyRoutes.routes.make, async (d, { payload, caller }) => {
    const at = await readPoint(d, "linearizable");
    return typeof at === "number" ? makePlan(d, payload, caller) : at;
  }),
  handle(applyRoutes.routes.drain, async (d, { params: { name } }) => {
    const at = await readPoint(d, "linearizable");
    return typeof at === "number" ? planDrain(d, name) : at;
  }),
  handle(stakesRoutes.routes.preview, async (d, { payload, caller }) => {
    const refusal = mayReadValues(caller) ? null : viewerPreviewRefusal(payload.command);
    if (refusal !== null) return refusal;
    const at = await readPoint(d, "linearizable");
    return typeof at === "number"
      ? previewStakes(registry, d.store.world, payload, await asComparing(d, d.store.world, caller))
      : at;
  }),
  scopeReachHandler,
];

/** So the job that checks a pull request needs no credential that can change anything. */
export const asOperator = (d: PlanParts, caller: Identity): DecideContext => ({
  actor: { ...caller, role: "operator" },
  at: d.clock(),
  bits: "0".repeat(32),
});

/** The plan compares wordings as the leader will. The caller's own role decides which secrets it may open for that. */
async function asComparing(d: PlanParts, world: World, caller: Identity): Promise<DecideContext> {
  const context = asOperator(d, caller);
  const keys = await d.secrets.keyring().catch(() => []);
  return { ...context, unseal: unsealFor(() => keys, world, { ...context, actor: caller }) };
}

export async function makePlan(
  d: PlanParts,
  payload: PlanRequest & { readonly fit?: boolean; readonly asViewer?: boolean },
  caller: Identity,
): Promise<PlanAnswer | Rejection> {
  using pinned = d.store.pinWorld();
  const { world } = pinned;
  const steps =
    mayReadValues(caller) && payload.asViewer !== true
      ? planObjects(registry, world, payload, await asComparing(d, world, caller))
      : planForViewer(registry, world, payload, asOperator(d, caller));
  const planned = await planTurns.run(steps);
  if ("rejected" in planned) return planned;
  if (payload.fit === false) return { ...planned.plan, fit: { instances: 0, complete: false, waiting: [] } };
  return await withFit(d, planned);
}

export async function withFit(d: PlanParts, { plan, after }: Pick<Planned, "plan" | "after">): Promise<PlanAnswer> {
  const demands = plan.faults.length > 0 ? [] : listDemands(after, plan.changes);
  const { names, needs } = listBidders(after, demands);
  return { ...plan, fit: estimateFit(after, demands, await askForBids(d.agents, names, needs)) };
}

export async function planDrain(d: PlanParts, node: string): Promise<DrainFit> {
  const demands = listDrainDemands(d.store.world, node);
  const { names, needs } = listBidders(d.store.world, demands);
  const hasBackups = demands.some(({ spec }) => backupPolicyOf(d.store.world, spec)?.repository !== undefined);
  const asked = names.filter((name) => name !== node || hasBackups);
  const sets = listVolumeSets(d.store.world, node);
  const ofVolumes = listMoveBidders(d.store.world, node, sets);
  const [answers, volumeAnswers] = await Promise.all([
    askForBids(d.agents, asked, needs),
    askForBids(d.agents, ofVolumes.names, ofVolumes.needs),
  ]);
  const volumeMoves = estimateMoves(d.store.world, sets, volumeAnswers);
  return { ...estimateDrain(d.store.world, node, demands, answers), volumeMoves };
}
