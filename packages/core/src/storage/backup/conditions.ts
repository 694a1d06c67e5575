import type { Condition } from "../../kernel/condition.ts";
import { volumeJobs } from "../job/state.ts";
import { withoutStandIns } from "./sets/jobs.ts";
import { catalogs } from "./state.ts";
import { findFailure } from "./newest-backup.ts";

const watched = {
  backup: "backup",
  verify: "verification of the backups",
  snapshot: "scheduled snapshot",
  drill: "drill of the backups",
};

export const volumeBackupFailing: Condition = {
  name: "volume-backup-failing",
  about: "the last backup, verification, drill or scheduled snapshot of a volume has failed",
  severity: "warning",
  forMs: 0,
  effect: "redundancy",
  // A volume has no catalog until a backup has succeeded.
  alsoOf: "volume",
  check(_row, id, world) {
    const ended = withoutStandIns(world.by(volumeJobs, "volume", id))
      .filter(({ row }) => row.state === "failed" || row.state === "succeeded")
      .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
    const [, what] =
      Object.entries(watched).find(([kind]) => {
        const last = ended.find(({ row }) => row.task.kind === kind)?.row;
        if (last === undefined || findFailure(last) === undefined) return false;
        // Without a schedule no later drill would end the alert.
        if (kind === "drill") return world.get(catalogs, id)?.row.next.drill != null;
        // Whoever asks for a snapshot sees it fail, and may never ask again.
        return kind !== "snapshot" || last.dueAt !== null;
      }) ?? [];
    if (what === undefined) return null;
    return {
      summary: `the last ${what} of volume ${id} has failed`,
      next: { when: "to see why", command: `aether volume job list ${id}` },
      needsPerson: true,
    };
  },
};
