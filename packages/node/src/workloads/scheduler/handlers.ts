/** Handlers of the scheduler's routes: auctions that were held, those that a rebalance would hold, and the count of workloads. */
import { logRoutes } from "@aether/core/internal/api/log-routes";
import { auctionId } from "@aether/core/internal/workloads/auction/events";
import { reject } from "@aether/core/internal/kernel/command";
import { rebalanceRoutes } from "@aether/core/internal/scheduling/rebalance/routes";
import { workloadRoutes } from "@aether/core/internal/scheduling/workload/routes";
import { countStates } from "@aether/core/internal/scheduling/workload/show";
import { nameVolumesInAuction } from "@aether/core/internal/storage/volume/lacks";
import { readTurns } from "@aether/store/internal/turns";
import { planRebalance } from "./rebalance.ts";
import { readPoint } from "../../cluster/gateway/operations.ts";
import { entryBatches } from "../../base/http/entry-batches.ts";
import { compacted } from "../../base/http/events-feed.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { entryFor } from "../../cluster/server/lists.ts";

export const auctionHandlers: readonly Handler<WorldParts & AgentParts>[] = [
  handle(logRoutes.routes.auction, async (d, { params: { id }, caller }) => {
    const index = Number.parseInt(id, 10);
    const first = d.store.stats().historyFirst;
    // An entry that is applied never changes, so it needs no quorum.
    const at = index <= d.store.applied ? index : await readPoint(d, "linearizable");
    if (typeof at !== "number") return at;
    if (index < first) return compacted(index, first);
    for await (const entries of entryBatches(d.store, { from: index, to: Math.min(index, at), limit: 1, thing: null })) {
      for (const entry of entries.map((each) => entryFor(d.store.world, caller, each))) {
        const events = entry.events.filter(
          ({ type, n }) => type.startsWith("Auction") && auctionId(entry.index, Number(n)) === id,
        );
        if (events.length > 0) return { ...entry, events: events.map((event) => nameVolumesInAuction(d.store.world, event)) };
      }
    }
    return reject("not_found", `there is no auction ${id}`, "for IDs, see: aether workload history NAME");
  }),
  handle(workloadRoutes.routes.states, async (d) => ({ states: await readTurns.run(countStates(d.store.world, d.clock())) })),
  handle(rebalanceRoutes.routes.plan, async (d, { query }) => {
    const at = await readPoint(d, "linearizable");
    return typeof at === "number" ? planRebalance(d.store.world, (question) => d.agents.ask(question), d.clock(), query) : at;
  }),
];
