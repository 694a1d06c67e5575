/**
 * Moves a database to its standby while its node is well: both nodes prepare, the instance stops, the other volumes of its set get their
 * last copy, and all are promoted. Writes wait only from the stop on, so all that can refuse is asked before it.
 */
import { agents } from "../../cluster/agent/state.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { Ledger } from "../../workloads/capacity/ledger.ts";
import { findCandidate, ineligibility, mayKeepWork } from "../../workloads/placement/eligibility.ts";
import { stopForMove } from "../../workloads/placement/stop-for-move.ts";
import { instanceOf, type Placement } from "../../workloads/placement/state.ts";
import { wantsInstance, workloads } from "../../workloads/workload/state.ts";
import { findMismatch } from "../claim/volume-group.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";
import { diskSetOf, findDiskWithoutRoom, findFailedDisk, findUncopiedDisk } from "../failover/disk-set.ts";
import { isResponding, usersOfVolume } from "../failover/volume-failover.ts";
import { findRival } from "../failover/volume-rival.ts";
import { databasesOfSet, findServer, isCopied, isCopiedSinceStop, isSetInSync, replicaDueAt } from "../failover/with-standby.ts";
import { volumeJobs } from "../job/state.ts";
import { promotionOrder } from "../volume/replica-review.ts";
import { specOfVolume } from "../volume/replicas.ts";
import type { Volume } from "../volume/state.ts";
import { openMoveOf } from "../../migration/volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { StandbySwitchoverBegun, StandbySwitchoverEnded, StandbySwitchoverOrdered } from "./events.ts";
import { answerOf, faultOf, standbyOf, type StandbyRow } from "./state.ts";

/** `isPassing`: it ends by itself, so a drain waits for that. */
export interface Obstacle {
  readonly why: string;
  readonly isPassing: boolean;
}

const passing = (why: string): Obstacle => ({ why, isPassing: true });
const lasting = (why: string): Obstacle => ({ why, isPassing: false });

export function reviewSwitchover(world: World, volume: Volume, standby: StandbyRow, now: number): readonly DomainEvent[] {
  const { id } = volume;
  const { switchover } = standby;
  if (switchover === null)
    return mustLeave(world, volume) && findObstacle(world, volume) === null ? [StandbySwitchoverOrdered.of(id, {})] : [];
  const obstacle = findObstacle(world, volume);
  if (obstacle !== null) return [StandbySwitchoverEnded.of(id, { why: obstacle.why.slice(0, 500) })];

  const disks = diskSetOf(world, volume);
  const users = usersOfSet(world, disks);
  if (switchover.phase === "preparing") {
    const isPrepared = (["primary", "standby"] as const).every(
      (role) => answerOf(standby, role)?.preparedFor === switchover.index,
    );
    if (!isPrepared && now < switchover.until) return [];
    return [StandbySwitchoverBegun.of(id, {}), ...stopForMove(world, users)];
  }
  if (users.length === 0 && disks.every((disk) => !isCopied(world, disk) || isCopiedSinceStop(world, disk)))
    return [StandbySwitchoverEnded.of(id, { why: null }), ...disks.map((disk) => promotionOrder(world, disk, 0))];
  const why = users.length === 0 ? "the last copy of its other volumes took too long" : "its instance did not stop in time";
  return now < switchover.until ? [] : [StandbySwitchoverEnded.of(id, { why })];
}

const usersOfSet = (world: World, disks: readonly Volume[]): readonly Placement[] => [
  ...new Map(disks.flatMap(({ id }) => usersOfVolume(world, id)).map((user) => [user.id, user])).values(),
];

/** Whether the instance is wanted, and its node drains, no longer matches, or was asked to give it up. */
function mustLeave(world: World, volume: Volume): boolean {
  const constraints = specOfVolume(world, volume.id)?.constraints;
  if (constraints === undefined || !isWanted(world, volume)) return false;
  return !mayKeepWork(world, volume.row.node, constraints) || findServer(world, volume.id)?.row.moving === true;
}

function isWanted(world: World, volume: Volume): boolean {
  const instance = standbyOf(world, volume)?.instance;
  const workload = instance && world.get(workloads, instance.workload)?.row;
  return instance !== undefined && workload !== undefined && wantsInstance(workload, instance.slot);
}

/** Why the database cannot switch over now, or null. */
export function findObstacle(world: World, volume: Volume): Obstacle | null {
  const { id, row } = volume;
  const standby = standbyOf(world, volume);
  if (standby === undefined) {
    const isComing = row.fault === null && row.replica === null && replicaDueAt(world, volume) === 0;
    return isComing ? passing("a node is sought for its standby") : lasting("it has no standby");
  }
  const { node, incarnation } = standby.standby;
  if (!isResponding(world, row.node, standby.primary.incarnation)) return lasting(`${row.node} does not answer`);
  if (!isResponding(world, node, incarnation)) return lasting(`its standby is on ${node}, which does not answer`);
  const unfit = whyNodeIsUnfit(world, volume, node);
  if (unfit !== null) return lasting(unfit);
  if (!isSettled(world) || findRival(world, volume) !== undefined) return lasting("the recovery of the cluster is not over");
  if (!isSetInSync(world, volume)) {
    const fault = faultOf(standby);
    const why = `its standby on ${node} is not in sync yet${fault === null ? "" : `: ${fault}`}`;
    return findServer(world, id) === undefined ? lasting(why) : passing(why);
  }
  // The instance could not start there yet.
  if (world.get(agents, node)?.row.handover != null) return passing(`${node} has just restarted, and has no lease yet`);
  return findObstacleInSet(world, volume);
}

function whyNodeIsUnfit(world: World, volume: Volume, node: string): string | null {
  const candidate = findCandidate(world, node);
  const constraints = specOfVolume(world, volume.id)?.constraints;
  const isFit = candidate && constraints && ineligibility(candidate, constraints) === null;
  if (!isFit || findMismatch(groupOfVolume(world, volume.id), candidate) !== undefined)
    return `its standby is on ${node}, which is not on duty or does not match its constraints`;
  const ports = usersOfSet(world, diskSetOf(world, volume)).flatMap(({ row }) => row.ports ?? []);
  const taken = ports.find((port) => new Ledger(world).isPortTaken(node, port));
  return taken === undefined ? null : `the port ${taken} is taken on ${node}`;
}

function findObstacleInSet(world: World, volume: Volume): Obstacle | null {
  const disks = diskSetOf(world, volume);
  const failed = findFailedDisk(world, volume);
  if (failed !== undefined)
    return lasting(`the last promotion of ${nameOfVolume(world, failed.id)} has failed: ${failed.row.replica?.unpackFault}`);
  const full = findDiskWithoutRoom(world, volume);
  if (full !== undefined) return lasting(`${full.row.replica?.node} has no room to unpack ${nameOfVolume(world, full.id)}`);
  const faulty = disks.find(({ row }) => row.fault !== null);
  if (faulty !== undefined) return lasting(`${nameOfVolume(world, faulty.id)} is not copied: ${faulty.row.fault}`);
  const migrating = disks.find(({ id }) => openMoveOf(world, id) !== undefined);
  if (migrating !== undefined) return lasting(`${nameOfVolume(world, migrating.id)} is migrating`);
  const uncopied = findUncopiedDisk(world, volume);
  if (uncopied !== undefined) return passing(`${nameOfVolume(world, uncopied.id)} has no copy yet`);
  // A job that begins after the stop holds nothing up: the promotion ends it, as a failover would.
  if (standbyOf(world, volume)?.switchover?.phase === "stopping") return null;
  const job = disks
    .flatMap(({ id }) => world.by(volumeJobs, "volume", id))
    .find(({ row }) => row.order?.node === volume.row.node);
  if (job !== undefined) return passing(`its ${job.row.task.kind} job runs to its end`);
  const busy = usersOfSet(world, disks).find(({ row }) => row.workloadType === "job");
  return busy === undefined ? null : passing(`${instanceOf(busy.id)} runs to its end`);
}

/**
 * Why whoever would move or stop the volume's instance must wait: its set will leave the node by a switchover. Null if it will not.
 * As a clause.
 */
export function explainComingSwitchover(world: World, volume: Volume): string | null {
  const [database] = databasesOfSet(world, volume);
  if (database === undefined) return null;
  const obstacle = database.row.promotion === null ? findObstacle(world, database) : null;
  if (obstacle !== null)
    return obstacle.isPassing ? `${nameOfVolume(world, database.id)} waits to switch over: ${obstacle.why}` : null;
  const isComing = database.row.promotion !== null || isWanted(world, database);
  return isComing ? `${nameOfVolume(world, database.id)} switches over to its standby on ${database.row.replica?.node}` : null;
}
