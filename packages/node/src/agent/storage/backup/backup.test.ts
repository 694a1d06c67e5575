import { expect, it } from "vitest";
import { refuseOverEarlier } from "./backup.ts";
import type { Job } from "./job.ts";
import { orderOf } from "./testing/backup-story.ts";

it("a schedule that waits over an earlier volume's backups names the command that goes on", async () => {
  const order = orderOf({ kind: "backup" }, {});
  const earlier = { id: "b359aec7".repeat(8), at: 1, host: order.volume, tags: new Map() };
  await expect(refuseOverEarlier({ order, outcome: {} } as Job, [earlier], order.volume)).rejects.toThrow(
    "to go on with the new: aether volume backup create story.0.data",
  );
});
