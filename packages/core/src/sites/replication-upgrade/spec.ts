/** What a person asks of a replication upgrade, and what its operation stores. */
import * as Schema from "effect/Schema";
import { between, Index, listOf, NodeName, text } from "../../kernel/fields.ts";
import { SyncLimits } from "../../storage/drbd/events.ts";
import { copiesMax } from "../../storage/drbd/order.ts";

/** An operation holds at most so many things. */
export const volumesMax = 64;

export const UpgradeRequest = Schema.Struct({
  copies: between(2, copiesMax),
  /** Default: all DRBD volumes that have fewer. */
  volumes: Schema.optionalKey(listOf(text(128), volumesMax)),
  /** The nodes that may get copies. Default: any that can run the volume's workload. */
  to: Schema.optionalKey(listOf(NodeName, 16)),
  /** Default for both: the site's profile, or else 50 MiB/s and 50 ms. */
  bytesPerSecond: Schema.optionalKey(SyncLimits.fields.bytesPerSecond),
  maxLatencyMs: Schema.optionalKey(SyncLimits.fields.maxLatencyMs),
});
export type UpgradeRequest = typeof UpgradeRequest.Type;

export const PlannedVolume = Schema.Struct({ id: text(128), sizeBytes: Index, from: NodeName, to: listOf(NodeName, copiesMax) });
export type PlannedVolume = typeof PlannedVolume.Type;

export const UpgradeSpec = Schema.Struct({ copies: Index, limits: SyncLimits, volumes: listOf(PlannedVolume, volumesMax) });
export type UpgradeSpec = typeof UpgradeSpec.Type;
