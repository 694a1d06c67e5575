/**
 * What members tell each other once a second besides Raft: how far they are, what they know of others' disks, and their
 * digests at the checkpoints. Served on GET /v1/peer/notes in every phase, also before this node takes part.
 */
import * as Schema from "effect/Schema";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { ReleaseId } from "@aether/core/internal/cluster/upgrade/release";
import type { EventStore } from "@aether/store/internal/types";
import { clockToleranceMs, readClocks, type ClockReading, type ClusterClock } from "./cluster-clock.ts";
import { WatermarkRecord } from "./watermarks.ts";
import type { PeerHttp } from "./peer-http.ts";

const Id = Schema.Number.check(Schema.isInt(), Schema.isGreaterThanOrEqualTo(0));
const Ids = Schema.Array(Id);

export const PeerStatus = Schema.Struct({
  clusterId: Schema.String,
  node: Schema.String,
  /** Version of the program: digests are compared between equal ones only, for another may sum up the same world differently. */
  build: Schema.String,
  /** The feature level that it reads. */
  level: Schema.optional(Id),
  /** How long this program has run, by a monotonic clock. */
  uptimeMs: Schema.optional(Schema.Number),
  /** It is about to restart for an upgrade, or on trial. */
  upgrading: Schema.optional(Schema.Boolean),
  /** The release that it runs, where an upgrade has selected one: new nodes fetch it. */
  selected: Schema.optional(Schema.Struct({ id: ReleaseId, platform: Schema.String })),
  /** The feature level of the cluster, as far as it has applied. */
  clusterLevel: Schema.optional(Id),
  /** 0 while it has no data folder. */
  member: Id,
  /** Where it listens. */
  address: Schema.optional(Schema.String),
  /** What its clock showed when it said this, Unix milliseconds. */
  clock: Schema.optional(Schema.Number),
  /** What only it knows to be wrong with it, by alert rule. */
  faults: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  /** How many milliseconds ago Vault refused its logins, by a mark of the credentials. */
  refusedLogins: Schema.optional(Schema.Record(Schema.String, Schema.Number)),
  /** The world has a cluster row: the first start is over. */
  initialised: Schema.Boolean,
  term: Id,
  applied: Id,
  last: Id,
  leader: Schema.NullOr(Schema.Struct({ node: Schema.String, member: Id, address: Schema.String })),
  voters: Ids,
  learners: Ids,
  /** The durable watermarks that it knows, by member number. */
  floors: WatermarkRecord,
  checkpoints: Schema.Array(Schema.Struct({ index: Id, digest: Schema.String })),
  nodes: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      member: Id,
      address: Schema.NullOr(Schema.String),
      duty: Schema.String,
      /** It has had a data folder before. */
      joined: Schema.Boolean,
      left: Schema.Boolean,
    }),
  ),
});
export type PeerStatus = typeof PeerStatus.Type;

export interface HeardStatus extends PeerStatus {
  /** How far its clock is ahead of ours, to half the time that the question took. */
  readonly clockAheadMs?: number;
  /** Ours as it was compared with it: one reading for all who were asked together. */
  readonly compared?: ClockReading;
}

/** Throws on anything that is no peer status. */
export const decodePeerStatus = Schema.decodeUnknownSync(PeerStatus);

const path = apiPaths.peers.status;

/**
 * Asks all addresses at once and gives what those of this cluster said within `timeoutMs`; silence and nonsense are left
 * out. `addresses` must not name this node itself.
 */
export async function gatherStatuses(
  http: PeerHttp,
  clusterId: string,
  addresses: readonly string[],
  timeoutMs: number,
): Promise<readonly HeardStatus[]> {
  // Our clock is read once, because it may be set while we wait.
  const compared = readClocks();
  const ask = async (address: string): Promise<readonly HeardStatus[]> => {
    const reply = await http.ask("GET", address, path, timeoutMs);
    const answeredAt = readClocks().steady;
    if (!reply.ok || reply.status !== 200) return [];
    try {
      const peer = decodePeerStatus(reply.body);
      return peer.clusterId === clusterId ? [withClockCompared(peer, compared, answeredAt)] : [];
    } catch {
      return [];
    }
  };
  return (await Promise.all(addresses.map(ask))).flat();
}

/** `compared`: our clocks when we asked. `answeredAt`: our steady clock when the answer came. */
export function withClockCompared(peer: PeerStatus, compared: ClockReading, answeredAt: number): HeardStatus {
  const halfMs = (answeredAt - compared.steady) / 2;
  // If this process stood still, all answers are off by up to `halfMs` alike, and would pass for a majority.
  if (peer.clock === undefined || halfMs > clockToleranceMs) return peer;
  return { ...peer, clockAheadMs: peer.clock - (compared.wall + halfMs), compared };
}

/**
 * Whether the answer counts for the rejoin check. One that came too late to compare the clocks does not: this member could be elected, and
 * date entries by a wrong clock.
 */
export const isTimely = ({ clock, clockAheadMs }: HeardStatus): boolean => clock === undefined || clockAheadMs !== undefined;

/** Gives the cluster clock one round of answers. */
export function evaluateClocks(
  clock: ClusterClock,
  store: Pick<EventStore, "membership" | "moment">,
  self: number,
  statuses: readonly HeardStatus[],
): void {
  const offsets = statuses.flatMap(({ member, clockAheadMs }) =>
    clockAheadMs === undefined ? [] : [[member, clockAheadMs] as const],
  );
  const compared = statuses.find((status) => status.compared !== undefined)?.compared;
  clock.evaluate(self, store.membership.voters, new Map(offsets), compared, store.moment().at);
}
