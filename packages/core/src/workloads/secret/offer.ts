/**
 * A deployment offers a secret the value that its project's files have (docs/internals/workloads/secrets.md#offers). The secret follows those
 * files only while it has the value that they had last, so an offer never replaces what somebody has set by hand.
 */
import { supports } from "../../cluster/cluster/state.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import { levelFor } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import type { OfferSecret } from "./commands.ts";
import { SecretOffered, type Sealed } from "./events.ts";
import type { OfferOutcome } from "./routes.ts";
import { fingerprintOf, secrets, type SecretRow } from "./state.ts";
import { purposeOf } from "./names.ts";

/** `decideSet` is the rule of `SetSecret`. */
export function decideOffer(
  world: World,
  { id, sealed, dryRun }: typeof OfferSecret.Type,
  decideSet: (world: World, id: string, sealed: Sealed) => Decision,
): Decision {
  if (!supports(world, "offeredSecrets"))
    return reject(
      "conflict",
      `an offer needs feature level ${levelFor("offeredSecrets")}`,
      "set the secret: aether secret set --help",
    );
  // An offer tells whether its value is right, and no instance could read these.
  if (purposeOf(id) !== undefined)
    return reject(
      "forbidden",
      `a project cannot bring the secret ${id}: its folder is for the members' own use`,
      "give the project another name",
    );
  const row = world.get(secrets, id)?.row;
  const fingerprint = fingerprintOf(sealed);
  const outcome = chooseOutcome(row, fingerprint, dryRun);
  const set = outcome === "created" || outcome === "changed" ? decideSet(world, id, sealed) : { events: [] };
  if ("rejected" in set) return set;
  const recorded = row?.offered === fingerprint ? [] : [SecretOffered.of(id, { fingerprint })];
  return { events: dryRun ? [] : [...set.events, ...recorded], answer: { outcome } };
}

function chooseOutcome(row: SecretRow | undefined, offered: string, isDryRun: boolean): OfferOutcome {
  if (row?.sealed == null) return "created";
  const present = fingerprintOf(row.sealed);
  if (offered === row.offered) return "unchanged";
  if (present === row.offered) return "changed";
  // A dry run leaves no entry in the log, so it must not confirm a guess at a value that was set by hand.
  return offered === present && !isDryRun ? "unchanged" : "kept";
}
