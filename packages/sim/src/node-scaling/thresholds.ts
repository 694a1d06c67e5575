/** The usual alternative: each minute, one more agent above 80 % of the memory; one fewer after five minutes below 60 %. */
import type { ScaleAgentsAnswer } from "@aether/core/internal/cluster/agent/commands";
import { agentLifecycle, agents } from "@aether/core/internal/cluster/agent/state";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { mediumRoomGiB, type PoolMarket } from "@aether/node/internal/maintenance/provisioning/testing/pool-market";

/** Returns what is to be called each minute. It gives the commands that `cluster scale --agents` gives. */
export function scaleByThresholds(market: PoolMarket, members: number): (wantedGiB: number) => void {
  let count = 0;
  let lowMinutes = 0;
  return (wantedGiB) => {
    const share = wantedGiB / ((members + count) * mediumRoomGiB);
    lowMinutes = share < 0.6 ? lowMinutes + 1 : 0;
    if (share > 0.8) count += 1;
    if (lowMinutes >= 5 && count > 0) count -= 1;

    const scaled = market.try({ type: "ScaleAgents", id: "home", count });
    const { surplus } = scaled.ok ? (scaled.answer as ScaleAgentsAnswer) : { surplus: new Array<string>() };
    for (const id of market.agents) {
      const agent = market.world.get(agents, id)?.row;
      const machine = market.world.get(cloudInstances, id)?.row;
      if (agent === undefined) continue;
      if (machine?.held === true && market.clock.now() >= machine.since + 600_000) market.must("RetryInstance", id);
      const isEmpty = agentLifecycle(agent) === "expected" || agent.duty === "decommissioned";
      if (surplus.includes(id)) market.try({ type: isEmpty ? "ShutDownAgent" : "DrainAgent", id });
      else if (agent.duty === "draining" || agent.duty === "decommissioned") market.must("UndrainAgent", id);
    }
  };
}
