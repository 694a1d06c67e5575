/**
 * Moves cloud disks to another node of their zone, with their volumes (docs/internals/storage.md). The same
 * steps serve a dead node, a drain and `aether volume migrate`:
 * 1. The nodes bid. If none can take the disks, the reason is recorded, and the nodes are asked again.
 * 2. The move is planned. The target holds room for each user as its successor, and loads its image.
 * 3. All users stop in one entry, when their budgets allow it.
 * 4. When no placement is left, one entry assigns the disks and moves their volumes. The scheduler then places the users there.
 * Disks that no placement has go from the first step to the last. storage/cloud-disk/review.ts makes the vendor follow.
 *
 * Invariant: a disk is never assigned while a placement may have it. A placement on a silent node ends only by a proof.
 */
import { isSettled } from "../../cluster/generation/state.ts";
import { nothing, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { cutWhy } from "../../maintenance/operation/move-target.ts";
import { holderOfThing } from "../../maintenance/operation/state.ts";
import { findDiskSet, listWantedUsers, mustLeave, nameOf, type DiskSet, type DiskUser } from "../../scheduling/disks/disk-set.ts";
import { relistSnapshots } from "../../scheduling/mobility/travelling-snapshots.ts";
import { whyUsersRunOn } from "../../scheduling/plan/held-drain.ts";
import { hasInputs, listInputs } from "../../scheduling/plan/succession.ts";
import { CloudDiskAssigned, CloudDiskMoveDelayed, CloudDiskMovePlanned } from "../../storage/cloud-disk/events.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { listContents, volumesOnDisk, listKeptCopies } from "../../storage/cloud-disk/users.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import { VolumeMoved } from "../../storage/volume/events.ts";
import { Ledger, reservationIn } from "../../workloads/capacity/ledger.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { stopForMove } from "../../workloads/placement/stop-for-move.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import { SuccessorChosen } from "../../workloads/successor/events.ts";
import { successors } from "../../workloads/successor/state.ts";
import type { MoveCloudDisks } from "../volume/commands.ts";
import { volumeMigrations } from "../volume/state.ts";
import { chooseNode, describeLot, hasUnheardNode, type DiskLot } from "./choose.ts";
import { findRequest } from "./request.ts";
import { VolumeMigrationNodeLeft } from "../volume/events.ts";
import { describeJobInTheWay } from "../../storage/job/in-the-way.ts";

type Events = readonly DomainEvent[];

export type DiskStep = { readonly events: Events } | { readonly lot: DiskLot } | { readonly waits: string };

/** The next step of the disk's set. Null if there is none, and for any disk but the set's first. */
export function planDiskStep(world: World, id: string, now: number): DiskStep | null {
  const disk = world.get(cloudDisks, id);
  // After a recovery nothing is moved until all agents have reported.
  if (disk?.row.state !== "kept" || !isSettled(world)) return null;
  const { node, target, delay } = disk.row;
  // A restore of the cluster may bring back a volume's row with the node that the disk had then.
  const strays = volumesOnDisk(world, id).filter(({ row }) => row.node !== node);
  if (node !== null && strays.length > 0) return { events: strays.map((volume) => VolumeMoved.of(volume.id, { node })) };
  const request = findRequest(world, disk);
  const isLeaving = request !== undefined || mustLeave(world, disk);
  const hasLostTarget = target !== undefined && findCandidate(world, target)?.unavailable !== null;
  if (!isLeaving || hasLostTarget)
    return (target ?? delay) === undefined ? null : { events: [CloudDiskMoveDelayed.of(id, { why: null })] };

  const set = findDiskSet(world, disk);
  if (set.first.id !== id) return null;
  const otherWork = findOtherWork(world, set, request?.id);
  if (otherWork !== null) return { waits: otherWork };
  if (target === undefined) {
    const lot = describeLot(world, set, request?.to ?? undefined);
    return { lot: request === undefined ? lot : { ...lot, nodes: lot.nodes.filter((each) => each !== node) } };
  }
  if (set.placements.length === 0) return { events: assign(world, set, target) };
  const active = set.placements.filter(({ row }) => isActive(row));
  if (active.every(({ row }) => row.stopRequested === true)) return { waits: "its instances stop" };
  // A person who asks for the move has accepted the stop, as with any migration.
  const hold = explainLoading(world, set) ?? (request === undefined ? whyUsersRunOn(world, active, now) : null);
  return hold === null ? { events: stopForMove(world, active) } : { waits: hold };
}

export function decideDiskStep(world: World, command: typeof MoveCloudDisks.Type, { at: now }: DecideContext): Decision {
  const step = planDiskStep(world, command.id, now);
  if (step === null || "waits" in step) return nothing;
  if ("events" in step) return step;
  const { lot } = step;
  const { set } = lot;
  // An answer says nothing about a need that the node was not asked for.
  if (!lot.needs.every((need) => command.needs.includes(need))) return nothing;
  const chosen = chooseNode(world, lot, command.answers, new Ledger(world));
  if ("why" in chosen)
    return command.isPatient && hasUnheardNode(lot, command.answers) ? nothing : recordDelay(set, cutWhy(chosen.why));
  const { node } = chosen;
  if (node === set.first.row.node) return recordDelay(set, null);
  const holds = listWantedUsers(set).flatMap((user) => holdRoom(world, user, node));
  if (set.placements.length === 0) return { events: [...assign(world, set, node), ...holds] };
  return { events: [...set.disks.map(({ id }) => CloudDiskMovePlanned.of(id, { node })), ...holds] };
}

/** Figures in a reason change with every measurement, and are no cause for an entry. */
function recordDelay({ disks }: DiskSet, why: string | null): Decision {
  const gist = (text: string | null = null) => text?.replaceAll(/\b[\d.]+ \w+/g, "");
  return {
    events: disks.filter(({ row }) => gist(row.delay) !== gist(why)).map(({ id }) => CloudDiskMoveDelayed.of(id, { why })),
  };
}

/** A job, a migration or another operation counts on the disks to stay. Those of a dead node can do nothing more. */
function findOtherWork(world: World, { first, disks }: DiskSet, ownOperation: string | undefined): string | null {
  const isAlive = isResponding(world, first.row.node ?? "");
  for (const { id } of disks.flatMap((disk) => listContents(world, disk.id))) {
    const job = world.by(volumeJobs, "volume", id).find(({ row }) => row.order !== null && !isOnlyReading(row.task.kind));
    if (job !== undefined) return describeJobInTheWay(world, job);
    if (!isAlive) continue;
    const migration = world
      .by(volumeMigrations, "volume", id)
      .find(({ row }) => row.phase !== "verified" && row.phase !== "disputed");
    const operation = holderOfThing(world, `volume/${id}`) ?? migration?.id;
    if (operation !== undefined && operation !== ownOperation) return `operation ${operation} comes first`;
  }
  return null;
}

/** These jobs read only the repository, and may run on any node. */
const isOnlyReading = (kind: string): boolean => ["verify", "list", "read", "drill"].includes(kind);

function explainLoading(world: World, { users }: DiskSet): string | null {
  const loading = users.flatMap((user) => world.get(successors, nameOf(user)) ?? []).find(({ row }) => !hasInputs(row));
  if (loading === undefined) return null;
  const { node, report } = loading.row;
  return report === null
    ? `${node} loads what ${loading.id} needs`
    : `${node} cannot load what ${loading.id} needs: ${report.fault}`;
}

/** Without this, other work could take the room before the instance is placed. */
function holdRoom(world: World, user: DiskUser, node: string): Events {
  const { spec, revision } = user.workload.row;
  const [last] = world.by(placements, "instance", nameOf(user)).toSorted((a, b) => b.row.serial - a.row.serial);
  const incarnation = findCandidate(world, node)?.incarnation;
  if (last === undefined || incarnation === undefined) return [];
  const inputs = listInputs(spec);
  const ports = fixedPortKeys(spec.template.ports);
  return [
    SuccessorChosen.of(nameOf(user), {
      replaces: last.id,
      node,
      incarnation,
      revision,
      reservation: reservationIn(world, spec.template),
      ...(ports.length > 0 && { ports }),
      ...(spec.tenant !== undefined && { tenant: spec.tenant }),
      ...(inputs && { inputs }),
    }),
  ];
}

/** Snapshots lie on the disk, so they go along. So does a copy that a dead node has kept, which that node can then delete no more. */
const assign = (world: World, { disks, volumes }: DiskSet, node: string): Events => [
  ...disks.map(({ id }) => CloudDiskAssigned.of(id, { node })),
  ...disks.flatMap((disk) => listKeptCopies(world, disk)).map(({ id }) => VolumeMigrationNodeLeft.of(id, { role: "source" })),
  ...volumes.flatMap(({ id, row }) => [VolumeMoved.of(id, { node }), ...relistSnapshots(world, id, node, row, true)]),
];
