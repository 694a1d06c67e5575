/** Rehearses losses on this member's world. */
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { reject } from "@aether/core/internal/kernel/command";
import { rehearse } from "@aether/core/internal/monitoring/rehearsal/rehearse";
import { rehearsalRoutes } from "@aether/core/internal/monitoring/rehearsal/routes";
import { registry } from "@aether/core/internal/registry";
import { isBidAnswer } from "@aether/core/internal/workloads/bid/answer";
import { uncheckedLack } from "@aether/core/internal/workloads/bid/protocol";
import { readPoint } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { askForBids } from "../../workloads/scheduler/ask-for-bids.ts";

const probeMs = 500;
const runningMax = 4;

/** All requests share one queue of turns, so that many of them hold up the event loop no longer than one does. */
let lastTurn = Promise.resolve();
const nextTurn = (): Promise<void> => (lastTurn = lastTurn.then(() => setImmediate()));

type Parts = WorldParts & Pick<AgentParts, "agents">;

/** Requests for the same loss share a rehearsal that is under way, because dashboards and scripts that poll `aether health` all ask. */
export function rehearsalHandler(): Handler<Parts> {
  const running = new Map<string | undefined, ReturnType<typeof rehearse>>();
  return handle(rehearsalRoutes.routes.get, async (d: Parts, { query: { lose } }) => {
    const at = await readPoint(d, "linearizable");
    if (typeof at !== "number") return at;
    const shared = running.get(lose);
    if (shared !== undefined) return shared;
    if (running.size >= runningMax) return reject("too_many", `${runningMax} rehearsals are under way`, "try again in a moment");
    const ask = (names: readonly string[], needs: readonly string[]) => askUntilProbed(d.agents, names, needs);
    const ports = { registry, world: d.store.world, now: Math.floor(d.clock()), askForBids: ask, nextTurn };
    const rehearsal = rehearse(ports, lose?.split(",") ?? []).finally(() => running.delete(lose));
    running.set(lose, rehearsal);
    return rehearsal;
  });
}

/** A node begins to probe a need when it is first asked for it, so such a node is asked once more. */
const askUntilProbed: typeof askForBids = async (agents, names, needs) => {
  const answers = await askForBids(agents, names, needs);
  const isProbing = (answer: unknown): boolean => isBidAnswer(answer) && Object.values(answer.lacks).includes(uncheckedLack);
  const probing = names.filter((name) => isProbing(answers[name]));
  if (probing.length === 0) return answers;
  await sleep(probeMs);
  return { ...answers, ...(await askForBids(agents, probing, needs)) };
};
