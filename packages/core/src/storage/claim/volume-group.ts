/**
 * The instances that must share a node, because they mount the same local volumes of their application
 * (docs/internals/storage.md). Such a *group* is closed: a member's other local volumes belong to it, and so do their users.
 * Services that share a network are tied together in the same way.
 *
 * The group is read from what the application heads for, and not from the workloads that exist. A job that runs before a release is placed
 * while that service has no workload yet.
 */
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf, isForward } from "../../delivery/deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { asMigrated, volumes, type Volume } from "../volume/state.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import {
  applicationVolumeIds,
  entryFor,
  isReader,
  isShared,
  roomFor,
  volumeIdOf,
  driverNeed,
} from "../../workloads/spec/storage.ts";
import { isApplicationVolume, mountingWorkloads } from "../../workloads/placement/volume-users.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { mismatch, type Candidate } from "../../workloads/placement/eligibility.ts";
import { reservationIn } from "../../workloads/capacity/ledger.ts";
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";
import { asBorn } from "./new-volume.ts";

type Entry = Template["volumes"][number];

/** A service or a job. Its `id` is also that of its workload. */
export interface Member {
  readonly id: string;
  readonly spec: WorkloadSpec;
  readonly instances: number;
}

export interface Group {
  readonly members: readonly Member[];
  /** The members' local volumes by id, also those that do not exist yet. Each entry has the storage that its volume has, or is to get. */
  readonly volumes: ReadonlyMap<string, Entry>;
}

/** The application's services and jobs, each with the spec that it is to run. */
export function membersOf(world: World, application: string): readonly Member[] {
  const ofServices = world.by(services, "application", application).flatMap(({ id, row }) => {
    const candidate = deploymentsOf(world, id, "open").find((each) => isForward(each.row.state))?.row.release;
    const release = row.restored ?? candidate ?? row.stable;
    return row.removing || release === null ? [] : { id, spec: release.spec, instances: row.total };
  });
  const ofJobs = world.by(workloads, "application", application).flatMap(({ id, row }) => {
    const spec = row.staged === undefined ? row.spec : row.staged.spec;
    return spec === null || isRemoved(row.wanted) ? [] : { id, spec, instances: spec.replicas };
  });
  return [...ofServices, ...ofJobs];
}

export const hasReleaseOnTrial = (world: World, { members }: Group): boolean =>
  members.some(({ id }) => deploymentsOf(world, id, "open").some(({ row }) => isForward(row.state)));

/** Stands among the ids of volumes for the network that the service shares. Empty if it shares none. */
export const networkTiesOf = (id: string, template: Template): readonly string[] =>
  hasSharedNetwork(template) ? [`network of ${template.container?.networkOf ?? id}`] : [];

/** The group that has one of these volumes or networks. It has no members if none has them. */
export function findGroup(world: World, application: string, ties: readonly string[]): Group {
  const others = new Map(membersOf(world, application).map((member) => [member, localVolumesOf(world, member)]));
  const members: Member[] = [];
  const found = new Map<string, Entry>();
  const reached = new Set(ties);
  // The loop also visits what it adds to the set.
  for (const id of reached) {
    for (const [member, own] of others) {
      const networks = networkTiesOf(member.id, member.spec.template);
      if (!own.has(id) && !networks.includes(id)) continue;
      for (const network of networks) reached.add(network);
      others.delete(member);
      members.push(member);
      for (const [ownId, entry] of own) {
        found.set(ownId, entry);
        reached.add(ownId);
      }
    }
  }
  return { members, volumes: found };
}

/** Empty unless the member mounts a local volume of the application or shares a network, since only that ties all its instances to one node. */
function localVolumesOf(world: World, { id: workload, spec, instances }: Member): ReadonlyMap<string, Entry> {
  const local = new Map<string, Entry>();
  const sharesNetwork = hasSharedNetwork(spec.template);
  if (!sharesNetwork && spec.template.volumes.every(({ ofApplication }) => ofApplication === undefined)) return local;
  for (const declared of spec.template.volumes.filter((entry) => !isReader(entry))) {
    const slots = declared.ofApplication === undefined ? instances : 1;
    for (let slot = 0; slot < slots; slot++) {
      const id = volumeIdOf(workload, String(slot), declared);
      const entry = asBorn(world, spec, id, declared);
      if (!isShared(entry.driver)) local.set(id, entry);
    }
  }
  return sharesNetwork || [...local.values()].some(({ ofApplication }) => ofApplication !== undefined) ? local : new Map();
}

/** The group's volumes that exist. */
export const volumesOfGroup = (world: World, group: Group): readonly Volume[] =>
  [...group.volumes.keys()].flatMap((id) => world.get(volumes, id) ?? []);

/** The local volumes with data that the member's spec names as its own, also those of slots above its number of instances. */
export function ownVolumesOf(world: World, { id: workload, spec }: Member): readonly Volume[] {
  const ownEntries = spec.template.volumes.filter(({ ofApplication }) => ofApplication === undefined);
  return world
    .by(volumes, "workload", workload)
    .filter(({ row }) => row.wanted === "kept" && row.used && !isShared(row.driver))
    .filter(({ id }) => entryFor(workload, ownEntries, id) !== undefined);
}

/**
 * A removed application has no groups, but the rows of its workloads still say which volumes were mounted together. If those were spread over
 * several nodes, the application could not be deployed again.
 */
export function formerGroupVolumesOn(world: World, own: readonly Volume[], node: string): readonly Volume[] {
  const reached = new Map(own.map((volume) => [volume.id, volume]));
  // The loop also visits what it adds to the map.
  for (const volume of reached.values()) {
    if (!isApplicationVolume(world, volume.id)) continue;
    for (const { id, row } of mountingWorkloads(world, volume.id)) {
      const ofApplication = applicationVolumeIds(row.spec.template).flatMap((each) => world.get(volumes, each) ?? []);
      const mounted = [...ofApplication, ...ownVolumesOf(world, { id, spec: row.spec, instances: row.spec.replicas })];
      for (const each of mounted) if (hasLocalDataOn(each, node)) reached.set(each.id, each);
    }
  }
  return [...reached.values()];
}

const hasLocalDataOn = ({ row }: Volume, node: string): boolean =>
  row.node === node && row.wanted === "kept" && row.used && !isShared(row.driver);

/** The room of all instances, without their volumes. Jobs take turns as a rule, so only the one with the most memory counts. */
export function roomOfMembers(world: World, { members }: Group): Reservation {
  const roomOf = ({ spec, instances }: Member): Reservation => {
    const one = reservationIn(world, spec.template);
    return Array.from({ length: instances }).reduce<Reservation>((sum) => plus(sum, one), noReservation);
  };
  const ofServices = members.filter(({ spec }) => spec.type !== "job").map(roomOf);
  const ofJobs = members.filter(({ spec }) => spec.type === "job").map(roomOf);
  const largestJob = ofJobs.toSorted((a, b) => b.memoryBytes - a.memoryBytes).slice(0, 1);
  return [...ofServices, ...largestJob].reduce((sum, room) => plus(sum, room), noReservation);
}

/** The room of all instances and volumes, for a group that has no node yet. */
export const roomOfGroup = (world: World, group: Group): Reservation =>
  [...group.volumes.values()].reduce((sum, entry) => plus(sum, roomFor(entry, entry.sizeBytes)), roomOfMembers(world, group));

/** What the node must provide. The specs may still name drivers that their volumes have left, so the drivers come from the volumes. */
export function needsOfGroup(world: World, group: Group): readonly string[] {
  const ofSpecs = group.members.flatMap(({ id, spec }) => needsIn(world, spec, id)).filter((need) => !need.startsWith("driver:"));
  const entries = group.members.flatMap(({ id, spec }) =>
    spec.template.volumes.map((entry) => asMigrated(entry, world.get(volumes, volumeIdOf(id, "0", entry))?.row)),
  );
  return [...new Set([...ofSpecs, ...entries.map(driverNeed)])];
}

/** The node's ports that the members take, such as "80/tcp". */
export const portsOfGroup = ({ members }: Pick<Group, "members">): readonly string[] =>
  members.flatMap(({ spec }) => fixedPortKeys(spec.template.ports));

/** The first member whose constraints the node does not meet, with the kind of constraint. */
export function findMismatch({ members }: Pick<Group, "members">, node: Candidate) {
  for (const member of members) {
    const reason = mismatch(node, member.spec.constraints);
    if (reason !== null) return { member, reason };
  }
  return undefined;
}

/** Why these users of one local volume could never run on one node, or null. */
export function whyNotOnOneNode(members: readonly Member[]): string | null {
  const perNode = members.find(({ spec }) => spec.type === "daemon");
  if (perNode !== undefined) return `${perNode.id} has an instance on each node`;
  for (const member of members.filter(({ instances }) => instances > 1)) {
    if (member.spec.spread?.strict === true) return `the instances of ${member.id} have a strict spread`;
    const [port] = portsOfGroup({ members: [member] });
    if (port !== undefined) return `each instance of ${member.id} needs the fixed port ${port}`;
  }
  const ports = portsOfGroup({ members });
  const twice = ports.find((port, at) => ports.indexOf(port) < at);
  if (twice !== undefined) return `two of them need the fixed port ${twice}`;
  const pools = [...new Set(members.map(({ spec }) => spec.constraints.pool))];
  return pools.length > 1 ? `they are in the pools ${pools.join(" and ")}` : null;
}
