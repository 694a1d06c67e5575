/** How an operation goes through its targets. It is the same for all kinds. */
import * as Schema from "effect/Schema";
import { between, listOf } from "../../kernel/fields.ts";
import { LabelKey } from "../../kernel/labels.ts";
import { MaintenanceWindow, WaveSize } from "../../metal/pace/fields.ts";

export const Policy = Schema.Struct({
  /** The sizes of the first waves. The other agents are one more wave, and the members the last. */
  waves: listOf(WaveSize, 16),
  /** Between two waves. */
  soakMs: between(0, 7 * 86_400_000),
  /** A label of nodes. Nodes that differ in it are never under way together. */
  failureDomain: Schema.NullOr(LabelKey),
  /** It counts nodes that are silent or off duty for any reason. */
  maxUnavailable: between(1, 10_000),
  /** How many targets are in the steps that disturb nothing. */
  prepareAtOnce: between(1, 1_000),
  /** Empty: always. */
  windows: listOf(MaintenanceWindow, 16),
  /** Nothing begins before a person has approved the plan. */
  approval: Schema.Boolean,
  /** Two different people must approve it. */
  twoPeople: Schema.optionalKey(Schema.Literal(true)),
});
export type Policy = typeof Policy.Type;

export const defaultPolicy: Policy = {
  waves: [1, "5%", "25%"],
  soakMs: 0,
  failureDomain: null,
  maxUnavailable: 1,
  prepareAtOnce: 20,
  windows: [],
  approval: false,
};
