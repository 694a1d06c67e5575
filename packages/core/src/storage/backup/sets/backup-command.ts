import type { World } from "../../../kernel/world.ts";
import { nameOfVolume } from "../../../workloads/names/resolve.ts";
import { explainUnfit } from "./jobs.ts";
import { listMembers, scopeOfVolume } from "./scope.ts";

/**
 * The command that a hint gives to back up a volume. `app backup list` and `app restore` know only sets, so it is the application's
 * command, unless a set would leave the volume out, or another volume stands in its way.
 */
export function backupCommandOf(world: World, volume: string): string {
  const application = scopeOfVolume(world, volume)?.application;
  const members = application === undefined ? [] : listMembers(world, { application }).members;
  const others = members.filter((member) => member.volume !== volume);
  const isMember = others.length < members.length;
  return isMember && explainUnfit(world, others) === null
    ? `aether app backup create ${application}`
    : `aether volume backup create ${nameOfVolume(world, volume)}`;
}
