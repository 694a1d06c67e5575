/**
 * Which volumes get a standby in place of copies, and what that means for the other volumes of their set
 * (docs/internals/storage.md). `failover = "0s"` asks for one, and only a running PostgreSQL can have one.
 */
import { agents } from "../../cluster/agent/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { findCandidate, mismatch } from "../../workloads/placement/eligibility.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { isApplicationVolume, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { slotOf } from "../../workloads/spec/storage.ts";
import { SuccessorChosen } from "../../workloads/successor/events.ts";
import { successorId } from "../../workloads/successor/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { databases } from "../database/state.ts";
import { StandbyBegun, StandbyEnded, type Terms } from "../standby/events.ts";
import { hasPromotableStandby, standbyOf } from "../standby/state.ts";
import { VolumeStandbyBegun } from "../volume/events.ts";
import type { Volume } from "../volume/state.ts";
import { diskSetOf } from "./disk-set.ts";
import { placementsOf, usersOfVolume } from "./volume-failover.ts";

/** A node that restarts needs only the changes, and any other a whole copy. So a standby's node, and a former primary, get this long. */
const returnMs = 300_000;
/** An instance that has served so long without a database being found in it has none. */
const recognitionMs = 30_000;

const specOf = (world: World, id: string) => world.get(workloads, workloadOfVolume(world, id))?.row.spec;

export const acceptsNoLoss = (world: World, id: string): boolean => specOf(world, id)?.template.failoverMs === 0;

function findPostgres(world: World, id: string): Terms["database"] | undefined {
  const database = world.get(databases, id)?.row.database;
  return database?.engine === "postgresql" ? database : undefined;
}

export const wantsStandby = (world: World, id: string): boolean =>
  acceptsNoLoss(world, id) && findPostgres(world, id) !== undefined;

/** The volumes of its set that are to have a standby. */
export const databasesOfSet = (world: World, volume: Volume): readonly Volume[] =>
  acceptsNoLoss(world, volume.id) ? diskSetOf(world, volume).filter(({ id }) => wantsStandby(world, id)) : [];

/** Whether the leader copies it at intervals. */
export const isCopied = (world: World, { id, row }: Volume): boolean =>
  row.replica?.standbySince === undefined && !wantsStandby(world, id);

/** Whether its set has standbys, and each has every acknowledged commit. */
export function isSetInSync(world: World, volume: Volume): boolean {
  const withStandby = diskSetOf(world, volume).filter((disk) => !isCopied(world, disk));
  return withStandby.length > 0 && withStandby.every((disk) => hasPromotableStandby(world, disk));
}

/** The volume of its set whose switchover is under way. */
export const findSwitchingDisk = (world: World, volume: Volume): Volume | undefined =>
  volume.row.replica === null ? undefined : diskSetOf(world, volume).find((disk) => standbyOf(world, disk)?.switchover != null);

/** Whether nothing has used the volume since its replica's copy. Only for a volume whose users have just stopped, and are still known. */
export const isCopiedSinceStop = (world: World, { id, row }: Volume): boolean =>
  placementsOf(world, id).every((user) => user.row.ended !== null && user.row.since <= (row.replica?.copy?.asOf ?? -1));

/** The ready placement that runs the database. Only its node can tell which of several services that is. */
export function findServer(world: World, id: string): Placement | undefined {
  const workload = isApplicationVolume(world, id) ? world.get(databases, id)?.row.workload : workloadOfVolume(world, id);
  return usersOfVolume(world, id).find((user) => user.row.workload === workload && isReady(world, user));
}

/** What the standby on this node is to run. Undefined unless the database serves. */
export function findTerms(world: World, { id, row }: Volume, node: string): Terms | undefined {
  const database = findPostgres(world, id);
  const server = findServer(world, id)?.row;
  const template = server && templateOf(world, server);
  const primary = findPeer(world, row.node);
  const standby = findPeer(world, node);
  if (!database || !server || !template || !primary || !standby) return undefined;
  const { workload, slot, tenant = null, reservation, processUser } = server;
  const instance = { workload, slot, tenant, ...(processUser && { userId: processUser.id }), reservation, template };
  return { primary, standby, database, instance };
}

function findPeer(world: World, node: string): Terms["primary"] | undefined {
  const agent = world.get(agents, node)?.row;
  return agent?.key == null ? undefined : { node, incarnation: agent.incarnation, key: agent.key };
}

export const beginStandby = (world: World, id: string, terms: Terms): readonly DomainEvent[] => [
  VolumeStandbyBegun.of(id, {}),
  StandbyBegun.of(id, { ...terms, generation: currentGeneration(world)?.generation ?? 1 }),
];

/** The former primary, while it is away and may yet come back as the standby. */
export function findAwaitedNode(world: World, { id, row }: Volume): { node: string; until: number } | undefined {
  const former = row.promoted === null || row.replica !== null ? undefined : findCandidate(world, row.promoted.from);
  const constraints = specOf(world, id)?.constraints;
  if (row.promoted === null || former?.unavailable == null || constraints === undefined) return undefined;
  if (isGivenUp(world, former.name) || mismatch(former, constraints) !== null) return undefined;
  return { node: former.name, until: row.promoted.at + returnMs };
}

/** A drain that moves the volumes is no reboot. */
const isGivenUp = (world: World, node: string): boolean => world.get(agents, node)?.row.volumeMoves !== undefined;

/** When a node may be sought for the volume's replica. It must have the room for a standby, so the database must be known by then. */
export function replicaDueAt(world: World, volume: Volume): number {
  if (!acceptsNoLoss(world, volume.id)) return 0;
  const [database] = databasesOfSet(world, volume);
  if (database !== undefined)
    return findServer(world, database.id) === undefined ? Infinity : (findAwaitedNode(world, database)?.until ?? 0);
  const users = usersOfVolume(world, volume.id);
  const readySince = users.filter((user) => isReady(world, user)).map(({ row }) => row.since);
  return users.length === 0 ? 0 : Math.min(...readySince) + recognitionMs;
}

/** Whether the replica is of the wrong kind, or is a standby whose node will not be back soon. Ask only while the primary serves. */
export function needsOtherReplica(world: World, volume: Volume, now: number): boolean {
  const { replica } = volume.row;
  if (replica === null) return false;
  if (!wantsStandby(world, volume.id)) return replica.standbySince !== undefined;
  const standby = standbyOf(world, volume);
  if (standby === undefined) return findServer(world, volume.id) !== undefined;
  const isAway = findCandidate(world, replica.node)?.unavailable != null;
  return isGivenUp(world, replica.node) || (isAway && standby.state === "following" && now > standby.since + returnMs);
}

/** Whether its standby runs for an instance that was removed or scaled away. One that is only stopped keeps its standby. */
export function hasOrphanedStandby(world: World, volume: Volume): boolean {
  const instance = standbyOf(world, volume)?.instance;
  if (instance === undefined || usersOfVolume(world, volume.id).length > 0) return false;
  const workload = world.get(workloads, workloadOfVolume(world, volume.id))?.row;
  return workload === undefined || isRemoved(workload.wanted) || Number(slotOf(volume.id)) >= workload.spec.replicas;
}

/** For the entry of its promotion. The standby's room passes to the instance, so that no other auction takes it. */
export function endPromotedStandby(world: World, volume: Volume): readonly DomainEvent[] {
  const standby = standbyOf(world, volume);
  if (standby === undefined) return [];
  const { workload, slot, tenant, reservation } = standby.instance;
  const { node, incarnation } = standby.standby;
  const revision = world.get(workloads, workload)?.row.revision;
  const own = placementsOf(world, volume.id).filter(({ row }) => row.workload === workload && row.slot === slot);
  const [last] = own.toSorted((one, other) => other.row.serial - one.row.serial);
  const end = StandbyEnded.of(volume.id, {});
  if (revision === undefined || last === undefined) return [end];
  const room = { replaces: last.id, node, incarnation, revision, reservation, ...(tenant !== null && { tenant }) };
  return [end, SuccessorChosen.of(successorId(workload, slot), room)];
}
