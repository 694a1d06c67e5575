/**
 * A backup names each disk, so that a new cluster can adopt it. Only a bootstrap that has found the disk free at the vendor marks it
 * `isAdopted`. No backup has that mark, so a restore into the same cluster, or a drill, makes, changes and deletes no disk.
 */
import * as Schema from "effect/Schema";
import type { BackupCodec } from "../../kernel/noun.ts";
import { CloudDiskAdopted, Made } from "./events.ts";
import type { CloudDiskRow } from "./state.ts";

export type BackedUpDisk = Pick<CloudDiskRow, "owner" | "made" | "isFormatted" | "state">;

const isAdopted = Schema.is(Schema.Struct({ isAdopted: Schema.Literal(true), owner: Schema.String, made: Made }));

export const cloudDiskBackup: BackupCodec<CloudDiskRow> = {
  folder: "cloud-disks",
  v: 1,
  upcast: {},
  wanted: ({ owner, made, isFormatted, state }): BackedUpDisk => ({ owner, made, isFormatted, state }),
  observed: ({ owner: _owner, made: _made, isFormatted: _isFormatted, state: _state, ...observed }) => observed,
  row: (wanted, observed) => ({ ...(wanted as object), ...(observed as object) }) as CloudDiskRow,
  restore: (id, now, wanted) =>
    now === undefined && isAdopted(wanted) ? [CloudDiskAdopted.of(id, { ...wanted.made, owner: wanted.owner })] : [],
};
