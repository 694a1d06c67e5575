/** A restore brings back what operators declared. The claims stay as they are: they describe the hardware of now. */
import * as Schema from "effect/Schema";
import { decoded } from "../../kernel/declared-backup.ts";
import { listOf } from "../../kernel/fields.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { ChassisRemoved, ChassisSet, ChassisVlansWanted, Manager, Slot, slotsMax, Vlans } from "./events.ts";
import { sorted, wantedIn, type ChassisRow } from "./state.ts";

const Declared = Schema.Struct({ manager: Manager, wanted: listOf(Schema.Struct({ slot: Slot, vlans: Vlans }), slotsMax) });

export const chassisBackup: BackupCodec<ChassisRow> = {
  folder: "chassis",
  // A second cluster made from the backup must not write to the same switches.
  boundToCluster: true,
  v: 1,
  upcast: {},
  wanted: ({ manager, wanted }) => ({ manager, wanted }),
  observed: ({ order, claims, seen }) => ({ order, claims, seen }),
  row: (wanted, observed) => ({ order: 0, claims: [], seen: null, ...(observed as object), ...(wanted as typeof Declared.Type) }),
  restore(id, now, wanted) {
    if (wanted === undefined) return now?.claims.length ? "it has VLANs that Aether added" : [ChassisRemoved.of(id, {})];
    return decoded(Declared, wanted, (declared) => [
      ChassisSet.of(id, { manager: declared.manager }),
      ...sorted([...(now?.wanted ?? []), ...declared.wanted].map(({ slot }) => slot)).map((slot) =>
        ChassisVlansWanted.of(id, { slot, vlans: sorted(wantedIn(declared, slot)) }),
      ),
    ]);
  },
};
