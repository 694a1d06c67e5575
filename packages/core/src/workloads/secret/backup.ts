/** Backups hold the sealed value. Only a cluster with the same name and cluster secret can open it. */
import * as Schema from "effect/Schema";
import { services } from "../../delivery/application/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { volumes } from "../../storage/volume/state.ts";
import { fullNameOf } from "../names/names.ts";
import { Sealed, SecretRemoved, SecretSet } from "./events.ts";
import { listHoldingVolumes } from "./holders.ts";
import { repositoryPasswordRefusal } from "./repository-password.ts";
import { type SecretRow, sealedAt } from "./state.ts";
import { isSealedSecret } from "../spec/sealed-values.ts";

const Desired = Schema.Struct({ sealed: Schema.NullOr(Sealed) });

export const secretBackup: BackupCodec<SecretRow> = {
  folder: "secrets",
  v: 1,
  upcast: {},
  wanted: ({ sealed }) => ({ sealed }),
  observed: ({ changes, untoldAfter, earlier, reads }) => ({
    changes,
    untoldAfter,
    ...(earlier && { earlier }),
    ...(reads && { reads }),
  }),
  row: (wanted, observed) => ({ ...(wanted as typeof Desired.Type), ...(observed as Omit<SecretRow, "sealed">) }),
  // A restore leaves the data of volumes as it is, and lets nobody back in whose password was taken away. Whoever names only the secret
  // with `--only` wants the earlier value all the same.
  explainKept(world, id, isChosen, goals) {
    if (sealedAt(world, id) === undefined) return null;
    const remedy = `to restore it all the same: aether backup restore COMMIT --only secret/${id}`;
    const volume = listHoldingVolumes(world, id).find((each) => isChosen(volumes.name, each));
    if (volume !== undefined) return `it belongs to the data in ${volume}; ${remedy}`;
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
    return decoded(Desired, wanted, ({ sealed }) => {
      const refusal = locksBackups(sealed);
      if (refusal !== undefined) return refusal;
      if (sealed === null) return [SecretRemoved.of(id, {})];
      // A value that works must not give way to one that the members may be unable to open.
      if (keyId === undefined || keyId === sealed.keyId) return [SecretSet.of(id, { sealed })];
      return "the backup's value is sealed under another cluster secret; to take it: secret remove, restore, secret reseal";
    });
  },
};
