/** Asks nodes for their offers outside of an auction, for an estimate. */
import { bidTopic, bidVersion, noReservation, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

const withinMs = 1_000;

/** By node. Null for one that has not answered. */
export async function askForBids(
  agents: { ask(question: Question): Promise<readonly Reply[]> },
  names: readonly string[],
  needs: readonly string[],
): Promise<Record<string, unknown>> {
  const body: Announcement = { v: bidVersion, pools: {}, requests: [{ pool: "default", reservation: noReservation, needs }] };
  const replies = names.length === 0 ? [] : await agents.ask({ names, topic: bidTopic, body, withinMs });
  const heard = new Map(replies.map((reply) => [reply.name, reply.body]));
  return Object.fromEntries(names.map((name) => [name, heard.get(name) ?? null]));
}
