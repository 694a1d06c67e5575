/** Drains a node before `aether node replace` stops it, so that its instances move first and its entrance answers its open requests. */
import type { Api } from "../../base/context/api.ts";
import { readNode } from "../../base/members/row.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { follow } from "../../base/terminal/progress.ts";
import { drain } from "../../base/members/drain.ts";

/** A long job must not hold up the replacement, nor outlast its disruption budget. */
const deadlineMs = 120_000;
/** After the deadline, instances still get their time to stop. */
const withinMs = deadlineMs + 180_000;

/** Does nothing if the node has no agent that answers, because only an agent can confirm a drain. */
export async function drainFirst(api: Api, name: string, progress: ReturnType<typeof follow>): Promise<void> {
  const { duty, contact, agent } = await readNode(api, name);
  const isServing = duty === "on-duty" || duty === "draining";
  if (!isServing || contact !== "reachable" || agent?.contact !== "reachable" || agent.revoked) return;
  try {
    await drain(api, name, { reason: "node replace", deadlineMs, detached: false, withinMs, say: (text) => progress.say(text) });
  } catch (error) {
    // A drain counts only voters that are on duty. A replacement may also rely on drained ones, and has checked its quorum itself.
    if (!(error instanceof Failure) || (error.reason !== "quorum_at_risk" && error.reason !== "feature_level")) throw error;
    progress.tell(`warning: ${name} stops without a drain: ${error.message}`);
  }
}
