/**
 * A deployment offers a secret the value that its project's files have (docs/internals/workloads.md). The secret follows those
 * files only while it has the value that they had last, so an offer never replaces what somebody has set by hand. A value that has
 * come back with restored data stays until the files change, because they still have the password that the restore has taken back.
 */
import { supports } from "../../cluster/cluster/state.ts";
import type { Decision } from "../../kernel/command.ts";
import { refuseFeature } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import type { OfferSecret } from "./commands.ts";
import { SecretOffered, SecretProposed, type Sealed } from "./events.ts";
import type { OfferAnswer, OfferOutcome } from "./routes.ts";
import { fingerprintOf, secrets, type SecretRow } from "./state.ts";
import { purposeOf } from "./names.ts";
import { isRestricted } from "../../cluster/cluster/access.ts";
import type { Identity } from "../../kernel/event.ts";

/** `decideSet` is the rule of `SetSecret`. */
export function decideOffer(
  world: World,
  { id, sealed, dryRun, forRelease }: typeof OfferSecret.Type,
  decideSet: (world: World, id: string, sealed: Sealed) => Decision,
  actor: Identity,
): Decision {
  if (forRelease === true && !supports(world, "projectValues")) return refuseFeature("projectValues");
  const row = world.get(secrets, id)?.row;
  // An offer tells whether its value is right. Any other caller could read the secret anyway, through a workload or a member's machine.
  const isBlind = purposeOf(id) !== undefined && isRestricted(world, actor.name);
  const fingerprint = fingerprintOf(sealed);
  const outcome = chooseOutcome(row, isBlind ? null : fingerprint);
  const differs = outcome === "unchanged" && row?.sealed != null && fingerprintOf(row.sealed) !== fingerprint;
  const answer: OfferAnswer = {
    outcome,
    ...(outcome === "kept" && row?.cameWithData === true && { cameWithData: true }),
    ...(differs && { isOverridden: true }),
  };
  // The caller could compare the fingerprint in the log with that of the stored value.
  if (isBlind && (dryRun || outcome === "kept")) return { events: [], answer };
  const set = outcome === "created" || outcome === "changed" ? decideSet(world, id, sealed) : { events: [] };
  if ("rejected" in set) return set;
  // The offer is recorded with the deployment. If that is refused, the next one must find the value changed again.
  if (forRelease === true && outcome === "changed") return { events: dryRun ? [] : [SecretProposed.of(id, { sealed })], answer };
  const recorded = row?.offered === fingerprint ? [] : [SecretOffered.of(id, { fingerprint })];
  return { events: dryRun ? [] : [...set.events, ...recorded], answer };
}

/** Without `offered`, the outcome is that of a new value. */
function chooseOutcome(row: SecretRow | undefined, offered: string | null): OfferOutcome {
  if (row?.sealed == null) return "created";
  const present = fingerprintOf(row.sealed);
  if (offered === present) return "unchanged";
  if (present === row.offered) return "changed";
  if (row.cameWithData === true) return row.offered === undefined || offered === row.offered ? "kept" : "changed";
  return offered === row.offered ? "unchanged" : "kept";
}
