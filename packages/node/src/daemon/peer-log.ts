/** What the transport says of peers, as few lines: a peer comes up or goes down once, however often it is dialled in vain. */
import type { NodeId } from "@aether/raft/internal/types";
import type { TransportEvent } from "../cluster/transport/peer-transport.ts";
import type { Log } from "../base/process/log.ts";

/** Refusals of one peer for one reason are told again after this long. */
const repeatMs = 60_000;

/** `now` is monotonic, in milliseconds. */
export function makePeerLog(log: Log, now: () => number): (event: TransportEvent) => void {
  const up = new Map<NodeId, boolean>();
  const told = new Map<string, number>();
  return (event) => {
    const { kind, peer } = event;
    const isTooOld = kind !== "up" && event.why.includes("tooOld");
    if (kind === "up" || (kind === "down" && !isTooOld)) {
      // The three channels of a peer come and go together: one of them is enough to tell.
      if (event.channel !== "control" || up.get(peer) === (kind === "up")) return;
      up.set(peer, kind === "up");
      return log.info(`peer-${kind}`, { peer, why: kind === "down" ? event.why : undefined });
    }
    const key = `${kind} ${peer} ${event.why}`;
    if (now() - (told.get(key) ?? -Infinity) < repeatMs) return;
    if (told.size > 1_000) told.clear();
    told.set(key, now());
    if (isTooOld)
      log.warn("peer-too-old", { peer, why: "it does not read the cluster's feature level", next: "aether cluster upgrade" });
    else if (kind === "refused") log.warn("peer-refused", { peer, name: event.name, why: event.why });
    else if (kind !== "down") log.warn("peer-snapshot-failed", { peer, index: event.index, why: event.why });
  };
}
