import { rehearse } from "@aether/core/internal/monitoring/rehearsal/rehearse";
import type { Rehearsal } from "@aether/core/internal/monitoring/rehearsal/routes";
import { registry } from "@aether/core/internal/registry";
import { askForBids } from "../../../workloads/scheduler/ask-for-bids.ts";
import type { Market } from "../../../workloads/scheduler/testing/market.ts";

/** The market's clock stands still meanwhile. Throws a refusal. */
export async function rehearseOn(market: Market, selectors: readonly string[], nextTurn = async () => {}): Promise<Rehearsal> {
  const answer = await rehearse(
    {
      registry,
      world: market.world,
      now: market.clock.now(),
      askForBids: (names, needs) => {
        const heard = names.filter((name) => !market.box(name).silent);
        return askForBids({ ask: async (question) => market.bidsOf(heard, question) }, names, needs);
      },
      nextTurn,
    },
    selectors,
  );
  if ("rejected" in answer) throw new Error(answer.message);
  return answer;
}
