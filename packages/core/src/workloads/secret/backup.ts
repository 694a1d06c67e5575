/** Backups hold the sealed value. Only a cluster with the same name and cluster secret can open it. */
import * as Schema from "effect/Schema";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { Sealed, SecretRemoved, SecretSet } from "./events.ts";
import type { SecretRow } from "./state.ts";

const Desired = Schema.Struct({ sealed: Schema.NullOr(Sealed) });

export const secretBackup: BackupCodec<SecretRow> = {
  folder: "secrets",
  v: 1,
  upcast: {},
  wanted: ({ sealed }) => ({ sealed }),
  observed: ({ changes, untoldAfter }) => ({ changes, untoldAfter }),
  row: (wanted, observed) => ({ ...(wanted as typeof Desired.Type), ...(observed as Omit<SecretRow, "sealed">) }),
  restore(id, now, wanted) {
    const keyId = now?.sealed?.keyId;
    if (wanted === undefined) return keyId === undefined ? [] : [SecretRemoved.of(id, {})];
    return decoded(Desired, wanted, ({ sealed }) => {
      if (sealed === null) return [SecretRemoved.of(id, {})];
      // A value that works must not give way to one that the members may be unable to open.
      if (keyId === undefined || keyId === sealed.keyId) return [SecretSet.of(id, { sealed })];
      return "the backup's value is sealed under another cluster secret; to take it: secret remove, restore, secret reseal";
    });
  },
};
