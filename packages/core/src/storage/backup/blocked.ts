/** A job that waits for a lock fails only after 45 minutes, and its volume gets no backup meanwhile. */
import { agents } from "../../cluster/agent/state.ts";
import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { statement } from "../../workloads/placement/fence-progress.ts";
import { parseLockHost } from "../job/lock-step.ts";
import { volumeJobs } from "../job/state.ts";
import { isOff } from "./dead-hosts.ts";

export const volumeBackupBlocked: Condition = {
  name: "volume-backup-blocked",
  about: "a backup or a verification of a volume waits for a lock in its repository",
  severity: "warning",
  forMs: 5 * 60_000,
  effect: "redundancy",
  // A volume has no catalog until a backup has succeeded.
  alsoOf: "volume",
  check(_row, id, world) {
    for (const { row } of world.by(volumeJobs, "volume", id)) {
      const host = parseLockHost(row.report?.progress.step ?? "");
      if (host === undefined || !["backup", "verify"].includes(row.task.kind)) continue;
      const what = row.task.kind === "backup" ? "backup" : "verification of the backups";
      const summary = `the ${what} of volume ${id} waits for a lock of the host ${host} in its repository`;
      const node = findSilentNode(world, host);
      const showEnd = { when: "it goes on by itself; to see when", command: `aether volume job list ${id}` };
      return node === undefined ? { summary, next: showEnd } : { summary, next: statement(node), alternatives: [showEnd] };
    }
    return null;
  },
};

/** The node whose fence would release the host's locks. A name that several nodes have points at none of them. */
function findSilentNode(world: World, host: string): string | undefined {
  const [node, namesake] = world.by(agents, "has", `host-name/${host}`);
  return node?.row.contact === "lost" && namesake === undefined && !isOff(world, node.id) ? node.id : undefined;
}
