/** How the leader finds out whether the machine of a silent node was deleted. */
import { agents } from "../../cluster/agent/state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import type { World } from "../../kernel/world.ts";

/** Together with the 30 s between two absences, this finds a deletion within a minute. */
export const silentPollMs = 20_000;
/** Silent agents together cost 900 calls an hour, a quarter of Hetzner's rate limit. */
const pollMsPerCall = 4_000;
/** The smallest page of a vendor's list, which is Hetzner's. */
const machinesPerPage = 50;

const countLost = (world: World): number => world.countBy(agents, "contact", "lost");
const countPages = (world: World): number => Math.ceil(world.countBy(cloudInstances, "state", "enrolled") / machinesPerPage);

/** Whether one list of all machines serves the lost agents, because a lookup for each would be too slow and cost more. */
export const pollsByList = (world: World): boolean =>
  countLost(world) > Math.max(countPages(world), silentPollMs / pollMsPerCall);

export const silentAgentPollMs = (world: World): number =>
  Math.max(silentPollMs, Math.min(countLost(world), countPages(world)) * pollMsPerCall);

/**
 * The vendor's id of a machine that must exist, because its member is heard. Credentials of another project find no machine at all, so
 * an absence counts only while they find this one.
 */
export function findWitness(world: World, missingNode: string): string | null {
  // The leader comes first: another member may have been deleted a moment ago.
  const leader = theCluster(world)?.row.leader?.node;
  const candidates = joinedMembers(world).toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader));
  for (const { name, contact } of candidates) {
    const machine = world.get(cloudInstances, name)?.row;
    if (name !== missingNode && contact === "reachable" && machine?.state === "enrolled") return machine.id;
  }
  return null;
}
