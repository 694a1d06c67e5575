/**
 * Records refused connections and requests in the log, without letting a refused caller flood it: at most one entry per node in {@link
 * recordMs}, with counts. Counts that cannot be recorded now are kept for the next entry.
 */
import { RecordRefusals } from "@aether/core/internal/cluster/cluster/commands";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { Gateway } from "../gateway/gateway.ts";
import type { RefusalLedger } from "../gateway/refusals.ts";
import type { Log } from "../../base/process/log.ts";
import type { NodeController } from "../runner/controller.ts";

export const recordMs = 2_000;
/** From the first refusal to its entry, so that a burst shares one. */
const collectMs = 1_000;
const settleMs = 10_000;

export interface RefusalControllerParts {
  readonly node: string;
  readonly refusals: RefusalLedger;
  readonly gateway: Pick<Gateway, "settle">;
  /** Never the same twice, also across restarts. */
  readonly drawId: () => string;
  readonly log: Log;
}

export const refusalController = (p: RefusalControllerParts): NodeController => ({
  name: "refusals",
  runsOn: "member",
  gapMs: recordMs,
  start: ({ world, wake, wakeIn }) => ({
    stop: p.refusals.onCounted(() => wakeIn(collectMs)),
    reconcile: async () => {
      const cluster = theCluster(world);
      if (cluster === undefined) wake();
      else await recordRefusals(p, cluster.id);
      return [];
    },
  }),
});

export async function recordRefusals(
  { node, refusals: ledger, gateway, drawId, log }: RefusalControllerParts,
  cluster: string,
): Promise<void> {
  const refusals = ledger.drain();
  if (refusals.length === 0) return;
  const command = RecordRefusals.of(cluster, { refusals });
  const request = { client: `member:${node}`, id: `refusals-${drawId()}` };
  const answer = await gateway.settle({ command, actor: { name: node, role: "member" }, request }, settleMs);
  if (answer.ok) return;
  if (answer.rejection.reason === "invalid") log.error("refusals-lost", { why: answer.rejection.message });
  else ledger.putBack(refusals);
}
