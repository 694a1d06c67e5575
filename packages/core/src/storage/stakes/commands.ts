/** The consent that a command carries when its change puts volumes at stake (docs/internals/storage/data-at-stake.md). */
import * as Schema from "effect/Schema";
import { listOf, text } from "../../kernel/fields.ts";

export const confirmedVolumesMax = 5_000;

/**
 * `confirmVolumes`: the ids of the volumes at stake that a person has agreed to. A member of release 0.6.0 refuses a command with this
 * field, so a client sends it only when the list is not empty.
 */
export const consentFields = { confirmVolumes: Schema.optionalKey(listOf(text(128), confirmedVolumesMax)) };

export interface Consent {
  readonly confirmVolumes?: readonly string[];
}

export const consentTo = (volumes: readonly string[]): Consent => (volumes.length === 0 ? {} : { confirmVolumes: volumes });
