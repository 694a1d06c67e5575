/**
 * The rules of volumes (docs/internals/storage.md).
 *
 * A volume's data is on its primary (`row.node`), and may be copied to one replica. A node that stops being either does not delete its
 * data, but sets it aside; these directories are the row's `leftovers`. To promote the replica is to make it the primary. After a
 * recovery the cluster is not settled until all agents have reported.
 *
 * Invariants:
 * - Data is deleted only on an order, and not while an instance may use it.
 * - A replica becomes the primary only when the old primary can no longer write, and with no more loss than was accepted.
 * - A report or a copy counts only for the order that it answers, which `row.index` names.
 */
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import { isInherited, supports } from "../../cluster/cluster/state.ts";
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, nothing, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import { compareEpochs, type Epoch } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { placements, type PlacementRow, instanceOf } from "../../workloads/placement/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { unbound, viewersOf, volumes, type Volume } from "./state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibilityForNew } from "../../workloads/placement/eligibility.ts";
import { diskSetOf, disksToPromote, findFailedDisk, isPrepared, replicaNodeOf } from "../failover/disk-set.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { findHeldSize } from "../../workloads/capacity/volume-growth.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { estimateLossMs, isResponding, promotionRefusal, userOfVolume, usersOfVolume } from "../failover/volume-failover.ts";
import { findRival } from "../failover/volume-rival.ts";
import { readerRefusal } from "../claim/volume-claims.ts";
import { replicationOf, specOfVolume, replicaRoom } from "./replicas.ts";
import { completePromotion, promotionOrder, reviewReplica } from "./replica-review.ts";
import { allCopyHolders } from "../../migration/volume/state.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { chooseCopy, recordDrbdReport } from "../drbd/decide.ts";
import { DrbdCopyRemoved } from "../drbd/events.ts";
import { formatEmptyStart } from "../../workloads/placement/volume-users.ts";
import { findMismatch } from "../claim/volume-group.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";
import { stopTargetOf } from "../../workloads/placement/stop-target.ts";
import { cannotBackUp, findBackupLack, listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { keepCatalogForOwner } from "../../workloads/names/kept-catalog.ts";
import { roomBytesOf } from "./usage.ts";
import { beginStandby, databasesOfSet, findServer, findTerms, wantsStandby } from "../failover/with-standby.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { isLostWithoutCopy } from "./loss.ts";

export const volumeRules = [
  commands.DeleteVolume.decidedBy((world, { id }, { actor }) => {
    const volume = world.get(volumes, id);
    return volume !== undefined && sees(actor, volume.row.tenant) ? orderDeletion(world, volume) : noVolume(id);
  }),
  commands.PromoteVolume.decidedBy((world, { id, maxLossMs }, { actor, at }) => {
    const volume = world.get(volumes, id);
    return volume !== undefined && sees(actor, volume.row.tenant) ? orderPromotion(world, volume, maxLossMs, at) : noVolume(id);
  }),
  commands.ChooseVolumeNode.decidedBy((world, { id, node }) => {
    const volume = world.get(volumes, id);
    return volume === undefined ? noVolume(id) : choosePrimary(world, volume, node);
  }),
  commands.ReportVolume.decidedBy((world, { id, stamp, state }, { actor }) => {
    const volume = world.get(volumes, id);
    if (volume === undefined || !viewersOf(volume.row).includes(actor.name)) return nothing;
    const { wanted, index } = volume.row;
    if ("drbd" in state) return recordDrbdReport(world, volume, actor.name, stamp, state.drbd);
    if ("promoted" in state) return recordLostPromotion(world, volume, actor.name, state.promoted);
    if ("deleted" in state)
      return wanted === "deleted" && index === state.deleted ? recordDeletion(world, volume, actor.name) : nothing;
    return wanted === "kept" && index === state.index
      ? { events: recordHolderReport(world, volume, actor.name, state) }
      : nothing;
  }),
  commands.ReviewReplica.decidedBy((world, { id }, { at }) => {
    const volume = world.get(volumes, id);
    return volume === undefined || !isSettled(world) ? nothing : { events: reviewReplica(world, volume, at) };
  }),
  commands.AssignReplica.decidedBy((world, { id, bids }) => {
    const volume = world.get(volumes, id);
    const spec = specOfVolume(world, id);
    if (volume?.row.wanted !== "kept" || volume.row.replica !== null || spec === undefined) return nothing;
    return replicationOf(world, id) === undefined || findRival(world, volume) !== undefined
      ? nothing
      : assignReplica(world, volume, spec, bids);
  }),
  commands.RecordVolumeCopy.decidedBy((world, { id, index, outcome }) => {
    const volume = world.get(volumes, id);
    if (volume?.row.index !== index || volume.row.replica === null) return nothing;
    return "fault" in outcome ? recordFault(volume, outcome.fault) : { events: [events.VolumeCopied.of(id, outcome)] };
  }),
];

function orderDeletion(world: World, volume: Volume): Decision {
  const { id, row } = volume;
  const user = userOfVolume(world, id);
  const machine = row.attachedTo ?? world.by(placements, "disk", id).map((each) => instanceOf(each.id))[0];
  const name = nameOfVolume(world, id);
  if (machine !== undefined)
    return reject("conflict", `volume ${name} is attached to ${machine}`, `first: aether volume detach ${name}`);
  if (row.node === unbound) return { events: [events.VolumeReleased.of(id, {})] };
  // Another node may use an application's volume on shared storage.
  const emptyStart = formatEmptyStart(world, id);
  if (user !== undefined && emptyStart !== undefined)
    return reject(
      "conflict",
      `${user.id} may be using volume ${name}`,
      `first take its mounts out of the blueprint, and deploy that; or, ${emptyStart}`,
    );
  if (user?.row.node === row.node)
    return reject(
      "conflict",
      `${user.id} may be using volume ${name}`,
      `stop it first: aether workload stop ${nameOfWorkload(world, stopTargetOf(world, user))}`,
    );
  const released = isLostWithoutCopy(world, row) ? [events.VolumeReleased.of(id, {})] : [];
  if (row.wanted === "deleted") return { events: released };
  const ordered = [events.VolumeDeletionOrdered.of(id, {}), ...keepCatalogForOwner(world, volume)];
  return readerRefusal(world, [volume]) ?? { events: [...ordered, ...released] };
}

/** The replica finds its order to delete in the row, so the row stays until a replica that responds has deleted its copy too. */
function recordDeletion(world: World, { id, row }: Volume, reporter: string): Decision {
  const { node, replica, drbd } = row;
  const peers = drbd?.copies.flatMap((copy) => (copy.node === node ? [] : copy.node)) ?? [];
  if (peers.includes(reporter)) return { events: [DrbdCopyRemoved.of(id, { node: reporter })] };
  if (reporter === replica?.node) return { events: [events.VolumeReplicaDropped.of(id, { unwanted: true })] };
  if (reporter !== node) return nothing;
  const keeper = (replica === null ? peers : [replica.node]).find((other) => isResponding(world, other));
  if (keeper !== undefined) return reject("not_ready", `${keeper} still has a replica of ${nameOfVolume(world, id)}`);
  return { events: [events.VolumeDeleted.of(id, {})] };
}

function orderPromotion(world: World, volume: Volume, acceptedLossMs: number, now: number): Decision {
  if (volume.row.promotion !== null && findFailedDisk(world, volume) === undefined) return nothing;
  // An agent that has not reported yet may have newer data than the recovered rows know of.
  if (!isSettled(world)) return unsettledRefusal();
  const refusal = promotionRefusal(world, volume);
  if (refusal !== null) return refusal;
  const lossMs = estimateLossMs(world, volume, now) ?? Infinity;
  const disks = diskSetOf(world, volume).filter((disk) => disk.row.promotion === null && promotionRefusal(world, disk) === null);
  const lossOf = (disk: Volume): number => estimateLossMs(world, disk, now) ?? lossMs;
  // A standby is not copied at the same moment as the rest of its set, so it may lack far more.
  const database = databasesOfSet(world, volume).find((disk) => disk.id !== volume.id && lossOf(disk) > acceptedLossMs);
  if (database !== undefined)
    return reject(
      "conflict",
      `${nameOfVolume(world, database.id)} moves with it, and lacks more`,
      `instead: aether volume promote ${nameOfVolume(world, database.id)}`,
    );
  if (lossMs <= acceptedLossMs) return { events: disks.map((disk) => promotionOrder(world, disk, lossOf(disk))) };
  return reject(
    "conflict",
    `up to ${spanText(lossMs)} of writes would be lost, more than you accepted`,
    `see: aether volume show ${nameOfVolume(world, volume.id)}`,
  );
}

/** Records the directories that the node has set aside and, if it is the replica, whether it has room and has unpacked its copy. */
function recordHolderReport(world: World, volume: Volume, node: string, report: commands.HolderReport): readonly DomainEvent[] {
  const { id, row } = volume;
  const { leftovers, unpacked, lacksRoom } = report;
  const known = row.leftovers.find((each) => each.node === node) ?? { folders: [] };
  const changes: DomainEvent[] = [];
  if (!isSameJson(known.folders, leftovers)) changes.push(events.VolumeLeftoversReported.of(id, { node, folders: leftovers }));
  if (row.replica?.node !== node) return changes;
  const hasRoomChanged = lacksRoom !== undefined && lacksRoom !== (row.replica.lacksRoom ?? false);
  if (hasRoomChanged && supports(world, "wholePromotions")) changes.push(events.VolumeReplicaRoomReported.of(id, { lacksRoom }));
  if (row.promotion === null || unpacked === undefined) return changes;
  // The other volumes of the set stay prepared, so that the next attempt unpacks only this one.
  if (unpacked !== true) return [...changes, events.VolumePromotionAbandoned.of(id, unpacked)];
  return [...changes, ...recordUnpacked(world, volume)];
}

/** The last volume of a set promotes them all. Until then the old primary keeps all of them if it returns. */
function recordUnpacked(world: World, volume: Volume): readonly DomainEvent[] {
  if (!supports(world, "wholePromotions")) return completePromotion(world, [volume]);
  const disks = disksToPromote(world, volume);
  if (disks.every((disk) => disk.id === volume.id || isPrepared(disk))) return completePromotion(world, disks);
  return isPrepared(volume) ? [] : [events.VolumePromotionPrepared.of(volume.id, {})];
}

/**
 * A node reports a promotion whose entries a recovery has lost. Until all agents have reported, nothing starts and nothing is set aside,
 * so the node with the latest promotion has the newest data, and becomes the primary. After that a person decides: {@link choosePrimary}.
 */
function recordLostPromotion(world: World, { id, row }: Volume, node: string, epoch: Epoch): Decision {
  const isLaterPromotion = row.promoted === null || compareEpochs(epoch, row.promoted.epoch) > 0;
  if (isSettled(world) || row.wanted === "deleted" || !isLaterPromotion) return nothing;
  const stops = stopUsers(world, id, (user) => user.node !== node);
  return { events: [events.VolumeReclaimed.of(id, { node, epoch }), ...stops] };
}

/** A person decides between the recorded primary and a rival, a node that claims a later promotion. The other one sets its data aside. */
function choosePrimary(world: World, volume: Volume, node: string): Decision {
  const { id, row } = volume;
  const rival = findRival(world, volume);
  const name = nameOfVolume(world, id);
  const hint = `see: aether volume show ${name}`;
  if (rival === undefined && row.drbd !== undefined) return chooseCopy(world, volume, node);
  if (rival === undefined) return node === row.node ? nothing : reject("conflict", `only ${row.node} has volume ${name}`, hint);
  if (node !== row.node && node !== rival.node)
    return reject("invalid", `the data of ${name} is on ${row.node} or on ${rival.node}, and not on ${node}`, hint);
  // An instance on the other node writes to the data that loses, and one from before the recovery may have used either.
  const stops = stopUsers(world, id, (user) => user.node !== node || isInherited(world, user.placed.index));
  return {
    events: [
      ...(row.replica === null ? [] : [events.VolumeReplicaDropped.of(id, { unwanted: false })]),
      // A rival that loses is the primary for one event: as a former primary it sets its data aside, and drops its claim.
      ...[...new Set([rival.node, node])].map((holder) => events.VolumeReclaimed.of(id, { node: holder, epoch: rival.epoch })),
      ...stops,
    ],
  };
}

const stopUsers = (world: World, id: string, mustStop: (user: PlacementRow) => boolean): readonly DomainEvent[] =>
  usersOfVolume(world, id)
    .filter(({ row }) => row.stop === null && mustStop(row))
    .map((user) => PlacementStopOrdered.of(user.id, { reason: "replaced" }));

/** Prefers a database's former primary, then another failure domain than the primary's, then another rack, then the best score. */
function assignReplica(world: World, volume: Volume, spec: WorkloadSpec, bids: Readonly<Record<string, unknown>>): Decision {
  const { constraints } = spec;
  const { node: primary, tenant } = volume.row;
  // An update that is about to enlarge the volume has passed the quota already, with one copy.
  const demand = plus(roomOfStandby(world, volume), { diskBytes: findNextSize(world, volume) });
  if (tenant !== null) {
    const { reserved, instances } = sumAccount(world, "tenant", tenant);
    const excess = quotaExcess(world, tenant, { reserved: plus(reserved, demand), instances });
    if (excess !== null) return recordFault(volume, `with a replica, ${excess.detail}`);
  }
  const rules = poolRules(world, constraints.pool);
  const labels = findCandidate(world, primary)?.profile.labels;
  // The replicas of a machine's disks go to one node, which must have room for all that are still to come.
  const disks = diskSetOf(world, volume);
  const nodeOfSet = replicaNodeOf(disks);
  const room = disks
    .filter(({ row }) => row.replica === null)
    .flatMap((disk) => [replicaRoom(disk, findNextSize(world, disk)), roomOfStandby(world, disk)])
    .reduce((sum, more) => plus(sum, more), noReservation);
  const formerPrimary = databasesOfSet(world, volume)[0]?.row.promoted?.from;
  const group = groupOfVolume(world, volume.id);
  let fullPool = "";
  let withoutBackups = "";
  const backupNeeds = listBackupNeeds(world, spec);
  // A replica becomes the primary, so it must be able to do what the primary does.
  const isBackedUp = isBidAnswer(bids[primary]) && !cannotBackUp(bids[primary], backupNeeds);
  const eligible = Object.entries(bids).flatMap(([node, bid]) => {
    const candidate = findCandidate(world, node);
    if (nodeOfSet !== undefined && nodeOfSet !== node) return [];
    // A node that has a migration's copy of the volume must not get another.
    if (allCopyHolders(world, volume.id).includes(node)) return [];
    if (node === primary || candidate === undefined || ineligibilityForNew(candidate, constraints, [volume.row]) !== null)
      return [];
    if (findMismatch(group, candidate) !== undefined) return [];
    if (!isBidAnswer(bid) || Object.keys(bid.lacks).some((need) => !backupNeeds.includes(need))) return [];
    const backupLack = findBackupLack(bid, backupNeeds);
    if (isBackedUp && backupLack !== undefined) {
      withoutBackups ||= `no backup could run beside a replica on ${node}: ${backupLack}`;
      return [];
    }
    const { profile, incarnation } = candidate;
    const score = computeScore(
      room,
      { offer: bid.offer, reserved: sumAccount(world, "node", node).reserved, limits: profile.limits },
      rules,
    );
    if (typeof score !== "number" && score.reason === "storage-pool") fullPool ||= `; on ${node}, ${score.detail}`;
    const differs = (label: string): number => Number(profile.labels[label] !== labels?.[label]);
    const preference = 4 * Number(node === formerPrimary) + 2 * differs("failure-domain") + (differs("rack") || differs("zone"));
    return typeof score === "number" ? { node, incarnation, score, preference } : [];
  });
  const [best] = eligible.toSorted((a, b) => b.preference - a.preference || b.score - a.score);
  if (best === undefined && withoutBackups !== "") return recordFault(volume, withoutBackups);
  if (best === undefined && nodeOfSet !== undefined)
    return recordFault(
      volume,
      `${nodeOfSet} has the replicas of the volumes that move with it, and cannot take this one${fullPool}`,
    );
  if (best === undefined) return recordFault(volume, `no other node that can run the workload has room for a replica${fullPool}`);
  return recordReplica(world, volume, { node: best.node, incarnation: best.incarnation });
}

function recordReplica(world: World, volume: Volume, host: { node: string; incarnation: number }): Decision {
  const assigned = events.VolumeReplicaAssigned.of(volume.id, host);
  if (!wantsStandby(world, volume.id)) return { events: [assigned] };
  const terms = findTerms(world, volume, host.node);
  return terms === undefined ? nothing : { events: [assigned, ...beginStandby(world, volume.id, terms)] };
}

/** A standby runs the instance's server, so it needs the instance's room. */
const roomOfStandby = (world: World, { id }: Volume): Reservation =>
  (wantsStandby(world, id) ? findServer(world, id)?.row.reservation : undefined) ?? noReservation;

/** The volume's size after the update that is under way, if that enlarges it. */
const findNextSize = (world: World, { id }: Volume): number => Math.max(roomBytesOf(world, id), findHeldSize(world, id));

/** Why there is no replica, or no fresh copy. The same fault is logged once. */
const recordFault = ({ id, row }: Volume, fault: string): Decision =>
  row.fault === fault ? nothing : { events: [events.VolumeCopyFailed.of(id, { fault })] };
