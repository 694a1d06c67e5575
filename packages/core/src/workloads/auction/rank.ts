/** The order of bids. It is total, and reads only what the log records of them, so anyone can decide an auction again. */
import { hash } from "node:crypto";
import type { Bid } from "./events.ts";

const worst = Number.MAX_SAFE_INTEGER;

/** Negative when `a` beats `b`: fewer instances in its spread domain, score, thermal margin, quieter neighbours, less wear, lower digest. */
export function bidOrder(workload: string): (a: Bid, b: Bid) => number {
  const digests = new Map<string, string>();
  const digestOf = (node: string): string => {
    let digest = digests.get(node);
    if (digest === undefined) digests.set(node, (digest = hash("sha256", workload + node)));
    return digest;
  };
  return (a, b) =>
    a[2] - b[2] ||
    b[1] - a[1] ||
    (b[3] ?? -worst) - (a[3] ?? -worst) ||
    a[4] - b[4] ||
    (a[5] ?? worst) - (b[5] ?? worst) ||
    (digestOf(a[0]) < digestOf(b[0]) ? -1 : 1);
}

export const recordedBids = 10;

/** Puts the bid into `best`, which is in rank, if it is among the ten best. */
export function keepBest(best: Bid[], bid: Bid, order: (a: Bid, b: Bid) => number): void {
  const rank = best.findLastIndex((other) => order(other, bid) < 0) + 1;
  if (rank === recordedBids) return;
  best.splice(rank, 0, bid);
  if (best.length > recordedBids) best.pop();
}
