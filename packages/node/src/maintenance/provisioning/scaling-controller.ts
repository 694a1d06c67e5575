/** Runs the rule by which pools follow demand, with the bids of the nodes and with its memory. */
import { planScaling, type ScalingPlan } from "@aether/core/internal/maintenance/node-scaling/plan";
import { listBidders } from "@aether/core/internal/maintenance/node-scaling/spare";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { askForBids } from "../../workloads/scheduler/ask-for-bids.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";

/** An offer leaves the reservations out, so it changes slowly. */
const offersKeptMs = 30_000;

export const nodeScalingController = ({ askAgents }: Pick<AuctionPorts, "askAgents">): NodeController => ({
  name: "node-scaling",
  gapMs: 1_000,
  start({ world, wakeIn }) {
    let since: ScalingPlan["since"] = new Map();
    let bids = { question: "", at: 0, answers: {} };
    return {
      async reconcile(_wakeup, now) {
        const { names, needs } = listBidders(world);
        const question = JSON.stringify([names, needs]);
        if (question !== bids.question || now >= bids.at + offersKeptMs)
          bids = { question, at: now, answers: await askForBids({ ask: askAgents }, names, needs) };
        const plan = planScaling(world, bids.answers, since, now);
        since = plan.since;
        wakeIn(Math.min(plan.nextAt, names.length === 0 ? Infinity : bids.at + offersKeptMs) - now);
        return plan.commands;
      },
    };
  },
});
