/** Drains a node before `aether node replace` stops it, so that its instances move first and its entrance answers its open requests. */
import type { Api, NodeAnswer } from "../../base/context/api.ts";
import { readNode } from "../../base/members/row.ts";
import { warnOfDeadline } from "../../base/placement/drain-plan.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { follow } from "../../base/terminal/progress.ts";
import { drain } from "../../base/members/drain.ts";

/** A long job must not hold up the replacement, nor outlast its disruption budget. */
const deadlineMs = 120_000;
/** After the deadline, instances still get their time to stop. */
const withinMs = deadlineMs + 180_000;

/** Names the instances that the drain would leave without a node. Those in `migrated` move with their volumes before it. */
export async function warnOfDrain(api: Api, node: NodeAnswer, migrated: readonly string[]): Promise<string> {
  if (!canConfirmDrain(node)) return "";
  return warnOfDeadline(api, node.name, `${deadlineMs / 60_000} minutes`, migrated);
}

/** Does nothing if the node has no agent that answers, because only an agent can confirm a drain. */
export async function drainFirst(api: Api, name: string, progress: ReturnType<typeof follow>): Promise<void> {
  const node = await readNode(api, name);
  const isServing = node.duty === "on-duty" || node.duty === "draining";
  if (!isServing || !canConfirmDrain(node)) return;
  try {
    await drain(api, name, {
      reason: "node replace",
      deadlineMs,
      // What is still on the node has been given up.
      keepVolumes: true,
      detached: false,
      withinMs,
      inform: (text) => progress.inform(text),
    });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // A drain counts only voters that are on duty. A replacement may also rely on drained ones, and has checked its quorum itself.
    const isUnavailable = error.reason === "quorum_at_risk";
    // A machine that has just died still counts as reachable for a moment, and must be replaced all the same.
    if (!isUnavailable && canConfirmDrain(await readNode(api, name))) throw error;
    progress.printLine(`warning: ${name} stops without a drain: ${error.message}`);
  }
}

const canConfirmDrain = ({ contact, agent }: NodeAnswer): boolean =>
  contact === "reachable" && agent?.contact === "reachable" && !agent.revoked;
