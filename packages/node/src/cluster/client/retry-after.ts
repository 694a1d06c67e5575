/** Waits as a member asks with 429 and Retry-After. Such a member has done nothing, so every request can be sent again. */
import type { IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { succeeds } from "@aether/core/internal/kernel/succeeds";

/** After this much waiting the caller gets the refusal. */
const waitMsMax = 60_000;

export function retryAfterMsOf({ statusCode, headers }: IncomingMessage): { readonly retryAfterMs?: number } {
  const seconds = Number(headers["retry-after"]);
  return statusCode === 429 && seconds > 0 ? { retryAfterMs: 1_000 * seconds } : {};
}

/** Repeats `ask` while its answer has `retryAfterMs`. */
export async function repeatWhileThrottled<A extends object>(ask: () => Promise<A>, signal?: AbortSignal): Promise<A> {
  for (let waitedMs = 0; ;) {
    const answer = await ask();
    const waitMs = "retryAfterMs" in answer ? Number(answer.retryAfterMs) : Infinity;
    waitedMs += waitMs;
    if (waitedMs > waitMsMax || !(await succeeds(sleep(waitMs, undefined, { signal })))) return answer;
  }
}
