/** Asks for a node's drain, and follows it to its end. */
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import type { Api, NodeAnswer } from "../context/api.ts";
import { clusterSupports } from "../context/require-feature-level.ts";
import type { VolumeMoves } from "../placement/volume-moves.ts";
import { askDuty, followNode } from "./row.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import type { Evacuation } from "../placement/evacuation.ts";

interface DrainRequest {
  readonly reason: string;
  /** After this time, whatever still runs on the node is stopped. */
  readonly deadlineMs?: number | undefined;
  /** The volumes stay on the node, and their instances stop. */
  readonly keepVolumes?: boolean;
}

export interface DrainOptions extends DrainRequest {
  readonly detached: boolean;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
  /** These tell of the instances and the volumes that leave. */
  readonly evacuation?: Evacuation;
  readonly volumeMoves?: VolumeMoves;
  /** If set, `withinMs` does not run out while an instance starts, stops or runs to its end, or while the drain has a deadline. */
  readonly patient?: boolean;
}

/** Resolves with whether the drain moves volumes. A cluster that cannot do so keeps them unasked, and does not know the field. */
export async function askDrain(
  api: Api,
  name: string,
  { reason, deadlineMs, keepVolumes = false }: DrainRequest,
): Promise<boolean> {
  const canMoveVolumes = await clusterSupports(api, "drainedVolumes");
  await askDuty(api, name, "drain", { reason, deadlineMs, ...(canMoveVolumes && keepVolumes && { keepVolumes }) });
  return canMoveVolumes && !keepVolumes;
}

/** Resolves with the duty reached: decommissioned, or draining when detached. */
export async function drain(api: Api, name: string, options: DrainOptions): Promise<string> {
  if (!options.detached) await options.evacuation?.begin();
  const movesVolumes = await askDrain(api, name, options);
  if (options.detached) return "draining";
  const wait = { api, name, what: `${name} is drained`, withinMs: options.withinMs, inform: options.inform };
  return followNode(wait, async (node) => {
    if (node === null) throw new Failure(exit.notFound, `${name} is gone`, `aether cluster history node/${name}`);
    if (node.duty === "draining") refuseSilentAgent(node);
    if (node.duty === "decommissioned" || node.duty === "draining") {
      const volumes = movesVolumes ? await options.volumeMoves?.poll() : undefined;
      const left = await options.evacuation?.poll(options.volumeMoves?.open);
      if (volumes !== undefined) {
        const isBusy = volumes.busy || left?.busy === true || node.agent?.deadline !== undefined;
        return {
          waiting: `${name} is draining: ${volumes.text}`,
          advanced: volumes.advanced || (isBusy && options.patient === true),
        };
      }
      const copies = node.agent?.drainWaits === undefined ? "" : `, and ${printable(node.agent.drainWaits)}`;
      const why = node.agent?.contact === "suspected" ? ", and its agent is silent" : copies;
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
