/** A backup holds where a volume lies, so that its instance finds the data again. It does not hold the data. */
import * as Schema from "effect/Schema";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { Binding, Location, VolumeAdopted, VolumeBound, VolumeLocated, VolumeUsed } from "./events.ts";
import { unreplicated, type VolumeRow } from "./state.ts";
import { storageOf } from "../../workloads/spec/storage.ts";

const Desired = Schema.Struct({
  ...Binding.fields,
  ...Location.fields,
  location: Schema.optionalKey(Location.fields.location),
  workload: Schema.optionalKey(Name),
  used: Schema.Boolean,
});

export const volumeBackup: BackupCodec<VolumeRow> = {
  folder: "volumes",
  v: 1,
  upcast: {},
  wanted: (row) => {
    const { node, sizeBytes, tenant, used, workload } = row;
    return { node, ...storageOf(row), sizeBytes, tenant, used, ...(workload !== undefined && { workload }) };
  },
  observed: (row) => Object.fromEntries(Object.entries(row).filter(([field]) => !Object.hasOwn(Desired.fields, field))),
  row: (wanted, observed) => ({
    ...unreplicated,
    ...(wanted as typeof Desired.Type),
    ...(observed as Pick<VolumeRow, "wanted" | "index">),
  }),
  level: (wanted) => ((wanted as typeof Desired.Type).driver === "qcow2" ? VolumeLocated.level : VolumeBound.level),
  restore: (id, now, wanted) => {
    if (now !== undefined) return "a restore never deletes or moves a volume";
    return decoded(Desired, wanted, ({ used, location, options, workload, ...binding }) => [
      VolumeBound.of(id, binding),
      ...(location === undefined ? [] : [VolumeLocated.of(id, { location, ...(options !== undefined && { options }) })]),
      ...(workload === undefined ? [] : [VolumeAdopted.of(id, { workload })]),
      ...(used ? [VolumeUsed.of(id, {})] : []),
    ]);
  },
};
