/** Passes a question to every member, and gathers the replies of their agents. */
import type { Question, Reply } from "./questions.ts";

/** Resolves by the deadline of the whole question, with no replies if the member cannot be reached. */
export type AskMember = (question: Question) => Promise<readonly Reply[]>;

/** The share of a question's time that other members get; the rest is for the way there and back. */
const remoteShare = 0.8;

/** It does not wait for a silent member once every agent has answered. */
export function askMembers(question: Question, own: AskMember, others: readonly AskMember[]): Promise<readonly Reply[]> {
  const passed = { ...question, withinMs: Math.floor(question.withinMs * remoteShare) };
  const heard = new Map<string, Reply>();
  const waiting = new Set(question.names);
  let membersLeft = 1 + others.length;
  return new Promise((resolve, reject) => {
    const take = (replies: readonly Reply[]): void => {
      for (const reply of replies) {
        const { name, ageMs, fault } = reply;
        // A member may still hold the session that its agent has given up: the youngest reply counts.
        if ((ageMs ?? 0) <= (heard.get(name)?.ageMs ?? 0) || !heard.has(name)) heard.set(name, reply);
        if (ageMs === undefined && fault === undefined) waiting.delete(name);
      }
      if (--membersLeft === 0 || waiting.size === 0) resolve([...heard.values()]);
    };
    for (const asked of [own(question), ...others.map((ask) => ask(passed))]) asked.then(take).catch(reject);
  });
}
