/** The disruption budget for planned outages of members, for commands that show it, or stop a member themselves. */
import { silenceShowsMs } from "@aether/core/internal/cluster/disruption/quorum-can-spare";
import type { DisruptionShown } from "@aether/core/internal/maintenance/disruption/routes";
import { clientOf, type Api } from "../context/api.ts";
import { orNull } from "../placement/read.ts";

/** Null also when no member answers. */
export const findDisruption = (api: Api, timeoutMs: number): Promise<DisruptionShown | null> =>
  orNull(clientOf(api).disruption.get({ query: { consistency: "stale" }, timeoutMs })).then(
    (answer) => answer?.disruption ?? null,
  );

export type GiveBack = (outcome: "done" | "failed") => Promise<unknown>;

/**
 * Resolves with the function that gives the budget back. If that is never called, it is free after `forMs`. After a failure the member may
 * have been stopped and still look reachable, so the budget is only shortened.
 */
export async function takeBudgetToReplace(api: Api, node: string, forMs: number): Promise<GiveBack> {
  const begin = (ms: number) => clientOf(api).disruption.begin({ body: { purpose: "replace", node, forMs: ms } });
  const { index } = await begin(forMs);
  const end = () => orNull(clientOf(api).disruption.end({ body: { index } }));
  return (outcome) => (outcome === "done" ? end() : begin(silenceShowsMs).catch(end));
}
