/**
 * A member's side of an operation of the kind `restart`. It stores no progress: a member that runs with the wanted Raft timing has done its
 * part.
 */
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { ReportTarget } from "@aether/core/internal/maintenance/operation/commands";
import type { OrderReceipt } from "@aether/core/internal/maintenance/operation/agent-order";
import { operations, targetId, targets } from "@aether/core/internal/maintenance/operation/state";
import { ordersFor } from "@aether/core/internal/maintenance/operation/view";
import { restart } from "@aether/core/internal/maintenance/restart/kind";
import { startedAt } from "../../base/process/usage.ts";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { UpgradeParts } from "../../cluster/server/upgrade-handlers.ts";
import { beginOwnDisruption, restartMs } from "../../cluster/upgrade/own-disruption.ts";
import { spareRefusal } from "../../cluster/upgrade/may-restart.ts";

const askMs = 5_000;
const againMs = 500;

/** `wantsRestart`: consensus runs with another timing than the configuration that this member has applied. */
export const restartController = (d: UpgradeParts, wantsRestart: () => boolean): NodeController => ({
  name: "restart",
  runsOn: "member",
  start({ world, wakeIn }) {
    const actor = { name: d.node, role: "member" } as const;
    const findOrder = () => ordersFor(world, restart, d.node)[0];
    // The disruption is recorded under the name of the operator who requested the operation.
    const requester = (operation: string) =>
      ({ name: world.get(operations, operation)?.row.requested.by ?? d.node, role: "operator" }) as const;
    let sequence = 0;
    let isRestarting = false;

    async function report(receipt: OrderReceipt): Promise<void> {
      const id = targetId(receipt.operation, d.node);
      const before = world.get(targets, id)?.row.report;
      if (before?.outcome === receipt.outcome && before.why === receipt.why) return;
      const epoch = { generation: currentGeneration(world)?.generation ?? 0, index: d.store.applied };
      const command = ReportTarget.of(id, { stamp: { epoch, boot: String(startedAt), sequence: ++sequence }, state: receipt });
      await d.gateway.settle({ command, actor, request: null }, askMs);
    }

    return {
      async reconcile() {
        if (isRestarting || findOrder() === undefined) return [];
        wakeIn(againMs);
        // The read barrier proves that the order still stands, and after the restart that the member has caught up.
        const order = typeof (await d.gateway.barrier(askMs)) === "number" ? findOrder() : undefined;
        if (order === undefined) return [];
        const { operation, step, attempt } = order;
        if (!wantsRestart()) return report({ operation, step, attempt, outcome: "done" }).then(() => []);
        const begun =
          spareRefusal(await d.statuses()) ?? (await beginOwnDisruption(d, requester(operation), "restart", restartMs));
        if ("rejected" in begun)
          return report({ operation, step, attempt, outcome: "working", why: begun.message }).then(() => []);
        isRestarting = true;
        d.restart(`operation ${operation} restarts it`);
        return [];
      },
    };
  },
});
