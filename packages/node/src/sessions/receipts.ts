/** Turns an agent's receipts into commands, with the agent as their actor. */
import { receiptsMax, type Frame } from "@aether/core/agent-protocol/frames";
import type { Rejection } from "@aether/core/kernel/command";
import type { Epoch } from "@aether/core/kernel/view";
import { deadlineMs, type SessionPorts } from "./ports.ts";
import type { Session } from "./session.ts";
import type { Views } from "./views.ts";

/** A stamp from the future would make the row ignore all true receipts. */
export const isPlausible = ({ stamp, states }: Frame<"receipts">, session: Session, now: Epoch): boolean =>
  stamp.boot === session.boot &&
  stamp.epoch.generation === now.generation &&
  stamp.epoch.index <= now.index &&
  Object.keys(states).length <= receiptsMax;

/** Resolves with the things whose states are in the log now. */
export async function record(
  p: SessionPorts,
  views: Views,
  session: Session,
  frame: Frame<"receipts">,
): Promise<readonly string[]> {
  const { epoch, boot, sequence } = frame.stamp;
  const stamp = { epoch: { generation: epoch.generation, index: epoch.index }, boot, sequence };
  const actor = { name: session.name, role: "agent" } as const;
  const recorded = Object.entries(frame.states).map(async ([thing, state]) => {
    const type = session.sent.has(thing) ? views.nounOf(thing)?.view.receipt : undefined;
    const command = p.registry.command(type ?? "")?.parse({ type, id: thing.slice(thing.indexOf("/") + 1), stamp, state });
    if (command === undefined) return [];
    if ("type" in command) return (await p.gateway.settle({ command, actor, request: null }, deadlineMs)).ok ? [thing] : [];
    p.log.warn("receipt-invalid", { agent: session.name, thing, message: (command satisfies Rejection).message });
    return [];
  });
  return (await Promise.all(recorded)).flat();
}
