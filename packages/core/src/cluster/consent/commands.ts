/**
 * The consent that a command carries when its change puts volumes at stake, and the schema of the list that it answers
 * (docs/internals/storage.md).
 */
import * as Schema from "effect/Schema";
import { listOf, text } from "../../kernel/fields.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { volumeEffects, type Stakes } from "./shapes.ts";

export const confirmedVolumesMax = 5_000;

/** `confirmVolumes`: the ids of the volumes at stake that a person has agreed to. */
export const consentFields = { confirmVolumes: Schema.optionalKey(listOf(text(128), confirmedVolumesMax)) };

export interface Consent {
  readonly confirmVolumes?: readonly string[];
}

export const consentTo = (volumes: readonly string[]): Consent => (volumes.length === 0 ? {} : { confirmVolumes: volumes });

const Text = Schema.String;
const Texts = Schema.Array(Text);

const VolumeAtStake = Schema.Struct({
  volume: Text,
  fullName: Schema.optionalKey(Text),
  effect: Schema.Literals(volumeEffects),
  needsConsent: Schema.Boolean,
  node: Schema.NullOr(Text),
  sizeBytes: Count,
  usedBytes: Schema.NullOr(Count),
  lastBackupAt: Schema.NullOr(Count),
  owner: Schema.NullOr(Text),
  newOwner: Schema.optionalKey(Text),
  insteadOf: Schema.optionalKey(Text),
  insteadOfName: Schema.optionalKey(Text),
  cloudDiskGiB: Schema.optionalKey(Count),
  renameHint: Schema.optionalKey(Text),
  copiesOn: Schema.optionalKey(Texts),
  isSetAside: Schema.optionalKey(Schema.Boolean),
  isUnreported: Schema.optionalKey(Schema.Boolean),
  backups: Schema.optionalKey(Schema.Struct({ reason: Text, count: Count, oldestAt: Count })),
});

export const StakesShape = named(
  "Stakes",
  Schema.Struct({
    volumes: Schema.Array(VolumeAtStake),
    serving: Schema.Array(Schema.Struct({ name: Text, stops: Schema.Boolean, routes: Texts })),
  }),
) satisfies Schema.Schema<Stakes>;
