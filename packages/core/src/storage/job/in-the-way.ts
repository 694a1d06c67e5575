import type { World } from "../../kernel/world.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import type { VolumeJob } from "./state.ts";

/** For whatever waits for this job. Nobody has asked for an automatic backup, so it says what that is for, and which list shows it. */
export function describeJobInTheWay(world: World, { id, row }: VolumeJob): string {
  const purpose = findPurpose(row);
  if (purpose === undefined) return `the ${row.task.kind} ${isStandalone(row.volume) ? id : nameOfVolume(world, id)} comes first`;
  const name = nameOfVolume(world, row.volume);
  return `an automatic backup of the volume ${name} comes first, ${purpose} (it will be in: aether volume backup list ${name})`;
}

function findPurpose({ task, dueAt }: VolumeJob["row"]): string | undefined {
  if ("forLog" in task) return "so that its database can return to any second";
  if ("afterRestore" in task) return "because it was restored";
  return task.kind === "backup" && dueAt !== null ? "because its schedule is due" : undefined;
}
