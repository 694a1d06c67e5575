/** The schema of shapes.ts, for routes. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { volumeEffects, type Stakes } from "./shapes.ts";

const Text = Schema.String;
const Texts = Schema.Array(Text);

const VolumeAtStake = Schema.Struct({
  volume: Text,
  effect: Schema.Literals(volumeEffects),
  needsConsent: Schema.Boolean,
  node: Schema.NullOr(Text),
  sizeBytes: Count,
  usedBytes: Schema.NullOr(Count),
  lastBackupAt: Schema.NullOr(Count),
  owner: Schema.NullOr(Text),
  newOwner: Schema.optionalKey(Text),
  insteadOf: Schema.optionalKey(Text),
  copiesOn: Schema.optionalKey(Texts),
});

export const StakesShape = named(
  "Stakes",
  Schema.Struct({
    volumes: Schema.Array(VolumeAtStake),
    serving: Schema.Array(Schema.Struct({ name: Text, stops: Schema.Boolean, routes: Texts })),
  }),
) satisfies Schema.Schema<Stakes>;
