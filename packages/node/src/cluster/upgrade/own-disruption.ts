/** A member takes the budget for disruptions before it restarts, and its next process gives it back (docs/internals/maintenance.md). */
import { BeginDisruption, disruptionMsMax, EndDisruption } from "@aether/core/internal/cluster/disruption/commands";
import { budgetId, disruptionOf } from "@aether/core/internal/cluster/disruption/state";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { isClusterBelowFloor } from "@aether/core/internal/cluster/old-data/pause";
import { waitUntil } from "@aether/system/internal/wait";
import type { Gateway } from "../gateway/gateway.ts";
import { submitCommand, type OperationDeps } from "../gateway/operations.ts";
import { startedAt } from "../../base/process/usage.ts";
import type { NodeController } from "../runner/controller.ts";
import { isOnTrial } from "./trial-process.ts";

/** For one start, with the replay of a long log. */
export const restartMs = 120_000;
/** How long a `quorum_at_risk` refusal is retried here: the member that restarted last may still be giving the budget back. */
const patienceMs = 1_500;
const askMs = 5_000;

/** The index that names the disruption, null where the cluster records none, or why this member may not go down now. */
export async function beginOwnDisruption(
  d: OperationDeps,
  caller: Identity,
  purpose: "restart" | "upgrade",
  forMs: number,
): Promise<{ readonly index: number | null } | Rejection> {
  // The other members may not know the budget. The quorum rule still protects the restart.
  if (isClusterBelowFloor(d.store.world)) return { index: null };
  const command = BeginDisruption.of(budgetId, {
    purpose,
    node: d.node,
    forMs: Math.min(forMs, disruptionMsMax),
    process: startedAt,
  });
  const answer = await waitUntil(() => submitCommand(d, { caller, requestKey: null, ifMatch: null }, command), patienceMs, {
    isDone: (seen) => !("rejected" in seen) || seen.reason !== "quorum_at_risk",
    everyMs: 200,
  });
  return "rejected" in answer ? answer : { index: answer.index };
}

export async function endOwnDisruption(d: { readonly gateway: Gateway; readonly node: string }, index: number): Promise<void> {
  const command = EndDisruption.of(budgetId, { index });
  await d.gateway.settle({ command, actor: { name: d.node, role: "member" }, request: null }, askMs);
}

export const returnController = (d: { readonly gateway: Gateway; readonly node: string }): NodeController => ({
  name: "own-disruption",
  runsOn: "member",
  start: ({ world, wakeIn }) => ({
    async reconcile() {
      const row = disruptionOf(world);
      // A member on trial restarts once more.
      if (row?.node !== d.node || row.process === undefined || row.process === startedAt || isOnTrial()) return [];
      wakeIn(500);
      // The read proves that it has caught up, and counts for the quorum again.
      if (typeof (await d.gateway.barrier(askMs)) === "number") await endOwnDisruption(d, row.index);
      return [];
    },
  }),
});
