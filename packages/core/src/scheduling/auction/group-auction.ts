/** What an auction adds for the first instance of a group, which chooses the node for all (storage/claim/volume-group.ts). */
import type { Tally } from "../../workloads/auction/events.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { placements } from "../../workloads/placement/state.ts";
import type { Batch } from "./batch.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { findMismatch, portsOfGroup, type Group } from "../../storage/claim/volume-group.ts";
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";

/** Why a member of the group could not run on this node, whatever room it has, or null. */
export function findGroupBar({ world, ledger }: Batch, group: Group, name: string): Reason | null {
  const node = findCandidate(world, name);
  if (node === undefined) return null;
  const unmet = findMismatch(group, node);
  if (unmet !== undefined)
    return { reason: unmet.reason, detail: `${unmet.member.id} shares ${sharedBy(group)}, and cannot run on ${name}` };
  // A member's earlier release gives its port up when it is replaced.
  const isMembers = (port: string): boolean =>
    world.by(placements, "port", `${name}:${port}`).some(({ row }) => group.members.some(({ id }) => id === row.workload));
  const isTaken = (port: string): boolean =>
    ledger.isEntrancePort(name, port) || (ledger.isPortTaken(name, port) && !isMembers(port));
  const port = portsOfGroup(group).find(isTaken);
  return port === undefined ? null : { reason: "port", detail: `a user of the same volume needs ${port}` };
}

/** A node may have room for the instance itself, so the reason must say that the room is for the whole group. */
export function withGroupDetail(group: Group | undefined, tallies: readonly Tally[]): readonly Tally[] {
  if (group === undefined) return tallies;
  const names = group.members.slice(0, 4).map(({ id }) => id);
  const detail = `for all instances of ${names.join(", ")}, which share ${sharedBy(group)}`;
  return tallies.map((tally) => (tally.shortBy === undefined ? tally : { detail, ...tally }));
}

const sharedBy = ({ members }: Group): string =>
  members.every(({ spec }) => hasSharedNetwork(spec.template)) ? "a network" : "a volume";
