/** Opens secrets for the rule that compares two wordings of a template (docs/internals/workloads.md). */
import { extractField } from "@aether/cloud/internal/secrets/secret-field";
import type { DecideContext, Unseal } from "@aether/core/internal/kernel/command";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import type { World } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import { OfferSecret } from "@aether/core/internal/workloads/secret/commands";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import { purposeOf } from "@aether/core/internal/workloads/secret/names";
import { unseal, type SealingKey } from "./seal.ts";

/** The rule's outcome tells whether a guess was right. So a secret opens only for a caller who could test the same guess by an offer. */
export const unsealFor =
  (keys: () => readonly SealingKey[], world: World, context: DecideContext): Unseal =>
  ({ path, field }, sealed) => {
    if (!mayOffer(world, context, path, sealed)) return undefined;
    const key = keys().find(({ id }) => id === sealed.keyId);
    const bytes = key && unseal(key, path, sealed);
    const decoded = bytes && decodeText(bytes);
    if (decoded == null || "fault" in decoded) return undefined;
    return field === undefined ? decoded.text.replace(/\r?\n$/, "") : (extractField(decoded.text, field) ?? undefined);
  };

function mayOffer(world: World, context: DecideContext, path: string, sealed: Sealed): boolean {
  const rule = registry.command(OfferSecret.type);
  if (rule?.roles.includes(context.actor.role) !== true || purposeOf(path) !== undefined) return false;
  return !("rejected" in rule.decide(world, OfferSecret.unparsed(path, { sealed, dryRun: true }), context));
}
