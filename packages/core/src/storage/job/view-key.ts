import { viewKey } from "../../kernel/view-key.ts";
import type { VolumeJobRow } from "./state.ts";

/** A job on a volume, such as a backup or a restore, under the job's id. The node that is ordered to run it gets it. */
export const jobsInView = viewKey<JobOrder>("volume-job");

/** A job as its node's view has it, under "volume-job/ID". */
export type JobOrder = NonNullable<VolumeJobRow["order"]> &
  Pick<VolumeJobRow, "volume" | "tenant" | "task" | "cancelling" | "vm" | "set"> & {
    /** The cluster's time when the job was ordered. */
    readonly at: number;
    /** No person has asked for it. */
    readonly scheduled?: true;
    /** Of a verification: the id of the backup that a job has reported last. */
    readonly lastBackup?: string;
    /** Of an application's volume: "shop/db.0.data" or "shop/uploads". Unlike its id, that is the same in every cluster. */
    readonly fullName?: string;
  };
