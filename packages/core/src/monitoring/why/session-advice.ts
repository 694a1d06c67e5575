/** What to do about a failure that has followed a command, a shell or a copy in an instance. */
import { services } from "../../delivery/application/state.ts";
import { secondText } from "../../kernel/text/day-text.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import type { World } from "../../kernel/world.ts";
import { workloadsOf } from "../../network/status/refusals.ts";
import { momentOf } from "../../storage/backup/newest.ts";
import { listUsableBackups } from "../../storage/backup/point-in-time/window.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { serviceIdOf } from "../../workloads/workload/state.ts";

/** The restore is a dry run, because it would also take back all that visitors have written since. */
export function adviseAfterSession(world: World, workload: string, openedAt: number): string {
  const owner = serviceIdOf(world, workload);
  const logs = `aether logs ${fullNameOf(world, owner)}`;
  const application = world.get(services, owner)?.row.application;
  // `--at` means the end of its second.
  const secondBefore = Math.floor(openedAt / 1_000) * 1_000 - 1_000;
  const hasEarlierBackup = workloadsOf(world, owner)
    .flatMap(({ id }) => volumesOfWorkload(world, id))
    .some(({ id }) => listUsableBackups(world, id).some((backup) => momentOf(backup) <= secondBefore));
  if (application === undefined || !hasEarlierBackup) return logs;
  return `${logs}; if data was damaged: aether app restore ${application} --at ${shellWord(secondText(secondBefore))} --dry-run`;
}
