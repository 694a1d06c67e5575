/** Asks for a node's drain, and follows it to its end. */
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import type { Api, NodeAnswer } from "../context/api.ts";
import { askDuty, followNode } from "./row.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import type { Evacuation } from "../placement/evacuation.ts";

export interface DrainOptions {
  readonly reason: string;
  /** After this time, whatever still runs on the node is stopped. */
  readonly deadlineMs?: number | undefined;
  readonly detached: boolean;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
  /** Tells of the instances that leave. */
  readonly evacuation?: Evacuation;
  /** If set, `withinMs` does not run out while an instance starts, stops or runs to its end, or while the drain has a deadline. */
  readonly patient?: boolean;
}

/** Resolves with the duty reached: decommissioned, or draining when detached. */
export async function drain(api: Api, name: string, options: DrainOptions): Promise<string> {
  const { reason, deadlineMs } = options;
  if (!options.detached) await options.evacuation?.begin();
  await askDuty(api, name, "drain", { reason, deadlineMs });
  if (options.detached) return "draining";
  const wait = { api, name, what: `${name} is drained`, withinMs: options.withinMs, inform: options.inform };
  return followNode(wait, async (node) => {
    if (node === null) throw new Failure(exit.notFound, `${name} is gone`, `aether cluster history node/${name}`);
    if (node.duty === "draining") refuseSilentAgent(node);
    if (node.duty === "decommissioned" || node.duty === "draining") {
      const copies = node.agent?.drainWaits === undefined ? "" : `, and ${printable(node.agent.drainWaits)}`;
      const why = node.agent?.contact === "suspected" ? ", and its agent is silent" : copies;
      const left = await options.evacuation?.poll();
      if (left !== undefined) {
        const advanced = left.advanced || ((left.busy || node.agent?.deadline !== undefined) && options.patient === true);
        return { waiting: `${name} is draining${why}: ${left.text}`, advanced };
      }
      const advanced = node.agent?.deadline !== undefined && copies !== "" && options.patient === true;
      return node.duty === "draining" ? { waiting: `${name} is draining${why}`, advanced } : { ready: node.duty };
    }
    throw new Failure(
      exit.rejected,
      `${name} is ${dutyWord(node.duty)}: someone cancelled the drain`,
      `aether cluster history node/${name}`,
    );
  });
}

/** Fails if the drain cannot finish because the agent is lost or revoked: only the agent can confirm that nothing runs there any more. */
function refuseSilentAgent({ name, member, agent }: NodeAnswer): void {
  if (agent === undefined || (member !== 0 && (agent.revoked || (agent.running ?? 0) === 0))) return;
  if (agent.revoked)
    throw new Failure(exit.rejected, `${name} was revoked during its drain`, `to remove it: aether node shutdown ${name}`);
  if (agent.contact !== "lost") return;
  const remove = member === 0 ? `aether node shutdown ${name} --force --reason gone` : `aether node revoke ${name}`;
  throw new Failure(
    exit.rejected,
    `the agent of ${name} is lost, and the drain cannot complete until it returns`,
    `if it is gone for good: ${remove}`,
  );
}
