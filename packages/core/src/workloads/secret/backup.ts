/** Backups hold the sealed value. Only a cluster with the same name and cluster secret can open it. */
import * as Schema from "effect/Schema";
import { services } from "../../delivery/application/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { volumes } from "../../storage/volume/state.ts";
import { fullNameOf } from "../names/names.ts";
import { Sealed, SecretOffered, SecretRemoved, SecretSet } from "./events.ts";
import { isSetting, listHoldingVolumes } from "./holders.ts";
import { repositoryPasswordRefusal } from "./repository-password.ts";
import { fingerprintOf, followsOffers, type SecretRow, sealedAt, secrets } from "./state.ts";
import { isSealedSecret } from "../spec/sealed-values.ts";
import { nameOfVolume } from "../names/resolve.ts";
import { restoreOnlyCommand } from "../../kernel/restore-command.ts";

/** `followsProject`, of level 9: a deployment has set the value, so the next one may change it. Otherwise it counts as set by hand. */
const Desired = Schema.Struct({ sealed: Schema.NullOr(Sealed), followsProject: Schema.optionalKey(Schema.Literal(true)) });

export const secretBackup: BackupCodec<SecretRow> = {
  folder: "secrets",
  v: 1,
  upcast: {},
  wanted: (row) => ({ sealed: row.sealed, ...(row.project && followsOffers(row) && { followsProject: true }) }),
  observed: ({ changes, untoldAfter, earlier, reads, project, offered }) => ({
    changes,
    untoldAfter,
    ...(earlier && { earlier }),
    ...(reads && { reads }),
    ...(project && { project }),
    ...(project && offered && { offered }),
  }),
  row: (wanted, observed) => ({ sealed: (wanted as typeof Desired.Type).sealed, ...(observed as Omit<SecretRow, "sealed">) }),
  // A restore leaves the data of volumes as it is, and lets nobody back in whose password was taken away. Whoever names only the secret
  // with `--only` wants the earlier value all the same.
  explainKept(world, id, isChosen, goals) {
    if (sealedAt(world, id) === undefined) return null;
    const remedy = `to restore it all the same: ${restoreOnlyCommand(`secret/${id}`)}`;
    const holding = isSetting(id, world.get(secrets, id)?.row) ? [] : listHoldingVolumes(world, id);
    const volume = holding.find((each) => isChosen(volumes.name, each));
    if (volume !== undefined) return `it belongs to the data in ${nameOfVolume(world, volume)}; ${remedy}`;
    const routing = world.by(routings, "secret", id).find((each) => goals.get(services.name)?.has(each.id));
    return routing === undefined ? null : `it holds the passwords of a route of ${fullNameOf(world, routing.id)}; ${remedy}`;
  },
  restore(id, now, wanted, world) {
    const keyId = now?.sealed?.keyId;
    const locksBackups = (next: Sealed | null): string | undefined =>
      world === undefined || isSameJson(next, now?.sealed) ? undefined : repositoryPasswordRefusal(world, id, next)?.message;
    // Nobody has set it, and the releases that name it stay for a rollback.
    if (wanted === undefined && isSealedSecret(id)) return [];
    if (wanted === undefined) return keyId === undefined ? [] : (locksBackups(null) ?? [SecretRemoved.of(id, {})]);
    return decoded(Desired, wanted, ({ sealed, followsProject }) => {
      // A new cluster gets the row of a removed secret too, as the backup has it.
      if (now !== undefined && isSameJson(sealed, now.sealed)) return [];
      const refusal = locksBackups(sealed);
      if (refusal !== undefined) return refusal;
      if (sealed === null) return [SecretRemoved.of(id, {})];
      // A value that works must not give way to one that the members may be unable to open.
      if (keyId !== undefined && keyId !== sealed.keyId)
        return "the backup's value is sealed under another cluster secret; to take it: secret remove, restore, secret reseal";
      const offer = followsProject === true ? [SecretOffered.of(id, { fingerprint: fingerprintOf(sealed) })] : [];
      return [SecretSet.of(id, { sealed }), ...offer];
    });
  },
};
