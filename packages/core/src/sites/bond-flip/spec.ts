import * as Schema from "effect/Schema";
import { Index, listOf, NodeName } from "../../kernel/fields.ts";
import { DeviceName, FlipMode } from "./commands.ts";

export const FlipSpec = Schema.Struct({
  bond: DeviceName,
  from: FlipMode,
  to: FlipMode,
  /** Two. The first is the coordinator. */
  ends: listOf(Schema.Struct({ node: NodeName, ports: listOf(DeviceName, 64), primary: Schema.NullOr(DeviceName) }), 2),
  udpPort: Index,
  confirmWithinMs: Index,
  linkTimeoutMs: Index,
  maxLossPercent: Schema.Number,
});
export type FlipSpec = typeof FlipSpec.Type;

export const FlipPlan = Schema.Struct({
  ...FlipSpec.fields,
  digest: Schema.String,
  windows: Schema.Array(Schema.String),
  /** Other work that the flip would now wait for. */
  waitsFor: Schema.NullOr(Schema.String),
});
export type FlipPlan = typeof FlipPlan.Type;
