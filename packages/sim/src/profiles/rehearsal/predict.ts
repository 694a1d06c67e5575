/** Lets the simulated leader rehearse a loss. */
import { rehearse } from "@aether/core/internal/monitoring/rehearsal/rehearse";
import { askForBids } from "@aether/node/internal/workloads/scheduler/ask-for-bids";
import type { Loss } from "@aether/core/internal/monitoring/rehearsal/routes";
import type { Scene } from "../cluster/agents/scene.ts";

/** Lets so much virtual time pass. */
export type Pass = (ms: number) => Promise<unknown>;

const bidsMs = 1_500;

export async function predictLoss(scene: Scene, nodes: readonly string[], pass: Pass): Promise<Loss> {
  const { cluster } = scene;
  const leader = cluster.leader();
  if (leader === undefined) throw new Error("a cluster without faults has no leader");
  let answer: Awaited<ReturnType<typeof rehearse>> | undefined;
  rehearse(
    {
      registry: cluster.rules,
      world: leader.store.world,
      now: Math.max(...scene.agentRows.map(({ at }) => at)),
      askForBids: (names, needs) => askForBids({ ask: (question) => cluster.askAgents(leader, question) }, names, needs),
      nextTurn: () => Promise.resolve(),
    },
    nodes,
  ).then(
    (result) => (answer = result),
    (error: unknown) => cluster.failed(error),
  );
  await pass(bidsMs);
  const loss = answer === undefined || "rejected" in answer ? undefined : answer.losses[0];
  if (loss === undefined) throw new Error(`the rehearsal has given no loss: ${JSON.stringify(answer)}`);
  cluster.world.record("rehearsal", JSON.stringify(loss));
  return loss;
}
