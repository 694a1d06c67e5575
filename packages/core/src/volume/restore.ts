/** A backup holds where a volume lies, so that its instance finds the data again. It does not hold the data. */
import * as Schema from "effect/Schema";
import { decoded } from "../kernel/declared-backup.ts";
import type { BackupCodec } from "../kernel/noun.ts";
import { Binding, VolumeBound, VolumeUsed } from "./events.ts";
import { unreplicated, type VolumeRow } from "./state.ts";

const Desired = Schema.Struct({ ...Binding.fields, used: Schema.Boolean });

export const volumeBackup: BackupCodec<VolumeRow> = {
  folder: "volumes",
  v: 1,
  upcast: {},
  wanted: ({ node, driver, sizeBytes, tenant, used }) => ({ node, driver, sizeBytes, tenant, used }),
  observed: ({ node: _node, driver: _driver, sizeBytes: _size, tenant: _tenant, used: _used, ...observed }) => observed,
  row: (wanted, observed) => ({
    ...unreplicated,
    ...(wanted as typeof Desired.Type),
    ...(observed as Pick<VolumeRow, "wanted" | "index">),
  }),
  restore: (id, now, wanted) => {
    if (now !== undefined) return "a restore never deletes or moves a volume";
    return decoded(Desired, wanted, ({ used, ...binding }) => [
      VolumeBound.of(id, binding),
      ...(used ? [VolumeUsed.of(id, {})] : []),
    ]);
  },
};
