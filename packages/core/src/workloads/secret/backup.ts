/** Backups hold the sealed value. Only a cluster with the same name and cluster secret can open it. */
import * as Schema from "effect/Schema";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { Sealed, SecretRemoved, SecretSet } from "./events.ts";
import { repositoryPasswordRefusal } from "./repository-password.ts";
import type { SecretRow } from "./state.ts";

const Desired = Schema.Struct({ sealed: Schema.NullOr(Sealed) });

export const secretBackup: BackupCodec<SecretRow> = {
  folder: "secrets",
  v: 1,
  upcast: {},
  wanted: ({ sealed }) => ({ sealed }),
  observed: ({ changes, untoldAfter }) => ({ changes, untoldAfter }),
  row: (wanted, observed) => ({ ...(wanted as typeof Desired.Type), ...(observed as Omit<SecretRow, "sealed">) }),
  restore(id, now, wanted, world) {
    const keyId = now?.sealed?.keyId;
    const locksBackups = (next: Sealed | null): string | undefined =>
      world === undefined || isSameJson(next, now?.sealed) ? undefined : repositoryPasswordRefusal(world, id, next)?.message;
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
