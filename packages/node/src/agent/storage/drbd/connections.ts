/** A resource's connections, from its lines of `drbdsetup events2`. */
import type { DrbdOrder } from "@aether/core/internal/storage/drbd/order";
import type { DrbdEvent } from "../../../host/drbd.ts";
import { endText } from "./command-lines.ts";
import type { Connection } from "./device.ts";

/** The own address and the peer's, as `endText` writes them. */
export type Ends = readonly string[];

export const isIdle = ({ fields }: DrbdEvent): boolean => fields.get("connection") === "StandAlone";
export const nodeIdOf = ({ fields }: DrbdEvent): number => Number(fields.get("peer-node-id"));

/** What DRBD 9 dials for this peer. Undefined: it does not know the peer. */
export function listPaths(events: readonly DrbdEvent[], slot: number): readonly Ends[] | undefined {
  const own = events.filter((event) => nodeIdOf(event) === slot);
  if (!own.some(({ object }) => object === "connection")) return undefined;
  return own.flatMap(({ object, fields }) => (object === "path" ? [[fields.get("local") ?? "", fields.get("peer") ?? ""]] : []));
}

/** The slot of the copy that these ends lead to, if both are the order's. */
export function findSlot(order: DrbdOrder | undefined, [own, remote]: Ends = []): number | undefined {
  const copyAt = (end: string | undefined) => order?.copies.find((copy) => endText(copy, order.port) === end);
  return copyAt(own) && copyAt(remote)?.slot;
}

export function parseConnection({ fields }: DrbdEvent, events: readonly DrbdEvent[], slot: number): Connection {
  const isOwn = (event: DrbdEvent): boolean =>
    event.object === "peer-device" && event.fields.get("peer-node-id") === fields.get("peer-node-id");
  const peer = events.find(isOwn)?.fields;
  const replication = peer?.get("replication") ?? "Off";
  const isPaused = peer?.get("resync-suspended")?.includes("user") === true;
  return {
    slot,
    isConnected: fields.get("connection") === "Connected",
    isPeerPrimary: fields.get("role") === "Primary",
    isPeerUpToDate: peer?.get("peer-disk") === "UpToDate",
    activity: parseActivity(replication, isPaused),
    outOfSyncBytes: 1_024 * Number(peer?.get("out-of-sync") ?? 0),
  };
}

function parseActivity(replication: string, isPaused: boolean): Connection["activity"] {
  if (replication === "Off" || replication === "Established") return "none";
  if (replication.startsWith("Verify")) return "verifying";
  return isPaused ? "paused" : "syncing";
}
