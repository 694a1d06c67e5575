/** An agent as the leader's witness: does an instance on a silent node still accept connections? */
import { connect, isIP } from "node:net";
import type { HostPort } from "@aether/core/internal/kernel/address";
import { connectMs, probeTargetsMax, type Probe, type ProbeAnswer } from "@aether/core/internal/delivery/discovery/probe";

/** These errors mean that the target is dead. Others, such as a lack of descriptors or of any route, are faults of this node. */
const deadCodes = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ETIMEDOUT"]);

/** Null: that node is no peer of this one. */
export type ProbePeer = (name: string) => Promise<boolean | null>;

export async function answerProbe({ targets }: Probe, probePeer: ProbePeer = async () => null): Promise<ProbeAnswer> {
  const peers = new Map<string, Promise<boolean | null>>();
  const reached = targets.slice(0, probeTargetsMax).map((target) => {
    if (!("peer" in target)) return reaches(target);
    return peers.getOrInsertComputed(target.peer, () => inTime(probePeer(target.peer)));
  });
  return { reached: await Promise.all(reached) };
}

function inTime(verdict: Promise<boolean | null>): Promise<boolean | null> {
  const { promise, resolve } = Promise.withResolvers<boolean | null>();
  const timer = setTimeout(() => setImmediate(resolve, false), connectMs);
  verdict.then(resolve, () => resolve(null));
  return promise.finally(() => clearTimeout(timer));
}

async function reaches({ host, port }: HostPort): Promise<boolean | null> {
  if (isIP(host) === 0) return null;
  const { promise, resolve } = Promise.withResolvers<boolean | null>();
  const socket = connect({ host, port }, () => resolve(true));
  socket.on("error", ({ code = "" }: NodeJS.ErrnoException) => resolve(deadCodes.has(code) ? false : null));
  // `setImmediate` lets I/O go first: after a stall of this process, a connection that was made meanwhile still counts.
  const timer = setTimeout(() => setImmediate(resolve, false), connectMs);
  return promise.finally(() => {
    clearTimeout(timer);
    socket.destroy();
  });
}
