/** A steady stream of settings writes against a cluster, and what was acknowledged of it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { TestNode } from "./cluster-harness.ts";
import type { TestClient } from "./test-client.ts";

export interface WriteLoad {
  /** Values acknowledged, by key; each key is written with growing numbers by one writer. */
  readonly acknowledged: ReadonlyMap<string, number>;
  /** Answers other than 200, by reason. */
  readonly refused: ReadonlyMap<string, number>;
  /** Longest time without any acknowledgement so far, ms. */
  readonly longestGapMs: number;
  stop(): Promise<void>;
}

/** For a load that runs through a long test: without a pause it takes all processors from the other tests. */
export const gentlePauseMs = 40;

const gone = "unreachable";

/** `writers` clients at a time, each with its own key `<prefix>/<n>`, each write with a request id of its own. */
export function startWriteLoad(client: TestClient, prefix: string, writers: number, pauseMs = 0): WriteLoad {
  const acknowledged = new Map<string, number>();
  const refused = new Map<string, number>();
  const state = { running: true };
  let last = performance.now();
  let longest = 0;
  const write = async (writer: number): Promise<void> => {
    const key = `${prefix}/${writer}`;
    for (let value = 1; state.running; value++) {
      const headers = { "idempotency-key": `${prefix}-${writer}-${value}` };
      for (let settled = false; !settled && state.running;) {
        const answer = await client.any("PUT", `/v1/settings/${encodeURIComponent(key)}`, { value }, headers).catch(() => null);
        settled = answer?.status === 200;
        if (settled) {
          acknowledged.set(key, value);
          longest = Math.max(longest, performance.now() - last);
          last = performance.now();
        } else {
          const reason = answer === null ? gone : String((answer.body as { reason?: string }).reason);
          refused.set(reason, (refused.get(reason) ?? 0) + 1);
          await sleep(20);
        }
      }
      if (pauseMs > 0) await sleep(pauseMs);
    }
  };
  const all = Promise.all(Array.from({ length: writers }, (_, n) => write(n)));
  return {
    acknowledged,
    refused,
    get longestGapMs() {
      return Math.max(longest, performance.now() - last);
    },
    stop: async () => {
      state.running = false;
      await all;
    },
  };
}

/**
 * Drives a node to a failpoint of its next snapshot: `first` writes at once, then more while it runs. A node that was sent the leader's
 * snapshot meanwhile makes its own only a thousand entries later.
 */
export async function writeUntilEnded(node: TestNode, first: number, burst: (count: number) => Promise<void>): Promise<void> {
  if (first === 0) return;
  await burst(first);
  for (let round = 0; round < 600 && node.process !== null; round++) await Promise.all([burst(50), sleep(100)]);
}
