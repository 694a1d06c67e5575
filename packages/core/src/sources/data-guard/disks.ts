/**
 * The disks that a command's events take from the cluster for good.
 *
 * In a cloud the leader deletes the machine of a node that leaves or is replaced, or whose agent is revoked.
 * On other providers no event erases a disk: the command that does it looks at the disk first (docs/internals/cluster.md).
 * There a member that leaves strands its volumes, because no host can take its name again.
 * An agent strands nothing: its volumes are bound to its name, under which its host can join again.
 * But a revoked agent deletes the root disks that are no volumes.
 */
import { AgentRevoked, AgentShutdownStarted } from "../../cluster/agent/events.ts";
import { carriesAgent } from "../../cluster/cloud-instance/agent-machine.ts";
import { cloudInstances, isDeleted } from "../../cluster/cloud-instance/state.ts";
import { mayLive } from "../../cluster/cloud-instance/transitions.ts";
import { NodeShutdownStarted } from "../../cluster/member/events.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { joinStakes, withDiskKept, type Stakes } from "../../cluster/consent/shapes.ts";
import { describeRootDisksOn } from "../../storage/consent/root-disk.ts";
import { findStakesOfDisk } from "../../storage/consent/volume.ts";
import { InstanceReplacementOrdered } from "../../cluster/cloud-instance/events.ts";

/** Adds what is on those disks. */
export function withLostDisks(stakes: Stakes, world: World, events: readonly DomainEvent[]): Stakes {
  const deleted = new Set(events.filter((event) => deletesMachine(world, event)).map(({ id }) => id));
  const stranded = events.filter(({ type, id }) => type === NodeShutdownStarted.type && !deleted.has(id));
  const revoked = events.filter(({ type, id }) => type === AgentRevoked.type && !deleted.has(id));
  const ofDisks = [
    ...revoked.map(({ id }) => ({ volumes: describeRootDisksOn(world, id), serving: [] })),
    ...[...deleted].map((node) => findStakesOfDisk(world, node)),
    ...stranded.map(({ id }) => withDiskKept(findStakesOfDisk(world, id))),
  ];
  return ofDisks.length === 0 ? stakes : joinStakes([stakes, ...ofDisks]);
}

function deletesMachine(world: World, { type, id }: DomainEvent): boolean {
  if (type === InstanceReplacementOrdered.type) return !isDeleted(world.get(cloudInstances, id)?.row);
  const endsAgent = type === AgentShutdownStarted.type || type === AgentRevoked.type;
  if (!endsAgent && type !== NodeShutdownStarted.type) return false;
  const machine = world.get(cloudInstances, id)?.row;
  if (machine === undefined || !mayLive(machine.state)) return false;
  // A member's machine stays when only its agent ends.
  return !endsAgent || carriesAgent(world, machine);
}
