/**
 * Decides the start of a volume's migration, in three steps. decide.ts has its further course.
 * 1. `decideMove` checks the request, and starts the operation, which holds the volumes and their instance.
 * 2. `findMoveLot` says whether the operation is ready for its auction, and what the nodes are asked. The leader collects their answers.
 * 3. `decideTarget` evaluates the answers: it begins the migration on the best node, has the auction repeated, or fails the operation.
 * Until the third step nothing is reserved, and no node knows of the migration. The rows can change meanwhile, so each step plans the
 * request again with `planMove` (plan.ts).
 *
 * The operation's one `target` is its row for the source's node. The migration's target is the node that gets the data.
 */
import { whyProtected } from "../../maintenance/protection/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { replacedKeptMs } from "../../kernel/retention.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { MoveRequest, type ChooseVolumeTarget, type MigrateVolume } from "./commands.ts";
import { VolumeMigrationBegun } from "./events.ts";
import { convertsInFolder, keepsImage } from "./protocol.ts";
import { spareCopyHolders, volumeMigrations } from "./state.ts";
import { nameVolumesIn } from "../../storage/volume/lacks.ts";
import { volumes } from "../../storage/volume/state.ts";
import { tallyText } from "../../workloads/auction/reasons.ts";
import { operationWaitsForTrial } from "../../workloads/auction/trial-wait.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore, noBidText } from "../../workloads/bid/score.ts";
import { MigrateInstance } from "../vm/commands.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { Spread, spreadKeyOf } from "../../scheduling/auction/spread.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { findCandidate, type Candidate } from "../../workloads/placement/eligibility.ts";
import { reservationIn, Ledger } from "../../workloads/capacity/ledger.ts";
import { listLeftBehind } from "../../scheduling/mobility/left-behind.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import type { Constraints } from "../../workloads/spec/spec.ts";
import { roomFor, storageKey, driverNeed, lacksDisk } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { decideMigrate } from "../vm/choose.ts";
import { operatorsOnly, tenantChoiceRefusal } from "../vm/tenants.ts";
import { beginStep, endTarget, type Pass } from "../../maintenance/operation/move-target.ts";
import { readOperation } from "../../maintenance/operation/operation.ts";
import { operations, targetId, targets, type TargetRow } from "../../maintenance/operation/state.ts";
import { startOperation } from "../../maintenance/operation/wave-plan.ts";
import { copy, volumeMigration, whyWait, type MoveSpec } from "./kind.ts";
import { findOwner, planMove, whyNotTarget, type MovePlan } from "./plan.ts";
import { groupOfVolume } from "../../storage/claim/application-volumes.ts";
import { needsOfGroup, portsOfGroup, roomOfMembers } from "../../storage/claim/volume-group.ts";
import { cannotBackUp, listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { roomBytesOf } from "../../storage/volume/usage.ts";
import { DiskAllocator, requestOfVolumes, type DiskRequest } from "../../storage/cloud-disk/allocate.ts";
import { diskMove, findRequestedSet, specOfDiskMove } from "../disk/request.ts";

/** What the nodes are asked about a migration. */
export interface MoveDemand {
  readonly plan: MovePlan;
  /** What a bidder must have. The source is asked too, but must meet only the `copierNeeds`. */
  readonly needs: readonly string[];
  /** What the volumes' backups need. All nodes are asked, but a bidder must have it only if the source has. */
  readonly backupNeeds: readonly string[];
  /** The room that the instance, or its whole group, takes on another node, without the volumes. */
  readonly reservation: Reservation;
}

/** A migration that waits for its auction. */
export interface MoveLot extends MoveDemand {
  readonly spec: MoveSpec;
  /** The operation's row for the source's node. */
  readonly target: TargetRow;
}

/** The answers of an auction. `ledger` has the nodes' reservations. */
interface Bidding extends Pick<typeof ChooseVolumeTarget.Type, "selection" | "answers"> {
  readonly ledger: Ledger;
}

type Bid = { readonly is: "bid"; readonly node: string; readonly score: number; readonly siblings: number };
type NoBid = { readonly is: "no-bid"; readonly node: string; readonly why: string };

/** How long the source keeps its copy after the full verification, unless the request says otherwise: one day. */
const defaultKeepMs = 86_400_000;
/** For this long after the operation's step `choose` began, an auction that lacks an answer is repeated. */
const patienceMs = 15_000;
/** How many nodes the reason of a failed auction names. */
const namedNodesMax = 3;

/** A running machine that changes only its node, and a cloud disk that stays in its zone, get an operation of another kind under the same id. */
export function decideMove(world: World, command: typeof MigrateVolume.Type, context: DecideContext): Decision {
  const { id, to, bytesPerSecond, keepMs = defaultKeepMs } = command;
  // The operation stores the request, without the command's type and id.
  const request = Object.fromEntries(Object.entries(command).filter(([key]) => key in MoveRequest.fields)) as MoveRequest;
  const tenantRefusal = tenantMoveRefusal(world, request, context);
  if (tenantRefusal !== null) return tenantRefusal;
  const disks = findRequestedSet(world, request);
  if (disks !== undefined) {
    const spec = specOfDiskMove(disks, request);
    return startOperation(world, diskMove, id, { spec, targets: [{ node: spec.from }], policy: { waves: [] } });
  }
  const plan = planMove(world, request);
  if ("rejected" in plan) return plan;
  // A migration's row can outlast its operation, so the check of the id in `startOperation` is not enough.
  if (world.get(volumeMigrations, id) !== undefined) return reject("conflict", `migration ${id} exists`, "choose another id");
  if (plan.mode === "live") {
    // Like any migration of a volume, this one compares checksums and keeps the source's copy.
    const liveMigration = MigrateInstance.of(id, { placement: plan.user?.id ?? "", to, bytesPerSecond, verify: true, keepMs });
    return decideMigrate(world, liveMigration);
  }
  return startMove(world, id, specOfMove(request, plan));
}

export const specOfMove = (request: MoveRequest, { from, volumes: moves, instance }: MovePlan): MoveSpec => ({
  request,
  from,
  volumes: moves.map((move) => move.id),
  instance,
});

/** It is refused if another operation holds one of the volumes, or the instance. */
export const startMove = (world: World, id: string, spec: MoveSpec): Decision =>
  startOperation(world, volumeMigration, id, { spec, targets: [{ node: spec.from }], policy: { waves: [] } });

/** Why a tenant's person may not make this request, or null. The site's own operators always pass. */
export function tenantMoveRefusal(
  world: World,
  request: MoveRequest,
  context: Pick<DecideContext, "actor" | "at">,
): Rejection | null {
  if (tenantOf(context.actor) === undefined) return null;
  const volume = world.get(volumes, request.volume);
  // Another tenant's volume gets the same answer as one that does not exist.
  if (volume === undefined || !sees(context.actor, volume.row.tenant)) return noVolume(request.volume);
  // Only the constraints of an instance keep a volume within its tenant's pools.
  if (findOwner(world, volume).spec === undefined) return operatorsOnly("migrate a volume that no instance has");
  // A tenant's person may ask for `cold`, but may not choose the node, the storage, the bandwidth or how long the copy is kept.
  return tenantChoiceRefusal(world, request, context);
}

/** The auction that this operation waits for, or undefined if none is to be held now. */
export function findMoveLot(world: World, id: string): MoveLot | undefined {
  const operation = world.get(operations, id)?.row;
  if (operation?.kind !== volumeMigration.name) return undefined;
  if (operation.stopped !== null || operation.paused !== null) return undefined;
  const spec = operation.spec as MoveSpec;
  const target = world.get(targets, targetId(id, spec.from))?.row;
  const isChoosing = target?.state === "preparing";
  if (!isChoosing) return undefined;
  // The auction waits while a job such as a backup works on a volume, an earlier copy is being deleted, or an operation changes the
  // network of the source or of the requested node.
  if (whyWait(world, spec) !== null) return undefined;
  const plan = planMove(world, spec.request);
  // The request may have become impossible, or a machine may have started on the volume. The step `choose` then fails (kind.ts).
  if ("rejected" in plan || plan.mode === "live") return undefined;
  return { ...describeDemand(world, plan), spec, target };
}

export function describeDemand(world: World, plan: MovePlan): MoveDemand {
  // An instance that stays on its node has its needs met and its room there already.
  const movingSpec = plan.to === plan.from ? undefined : plan.spec;
  // The needs for drivers come from the plan, because the workload's file may still name drivers that its volumes have left.
  const group = groupOfPlan(world, plan);
  const allNeeds = movingSpec === undefined ? [] : [...needsIn(world, movingSpec, plan.workload), ...needsOfGroup(world, group)];
  // A removed workload's secrets may be gone for good, and its data must still be able to leave a node.
  const needsSecrets = group.members.length > 0 || world.get(workloads, plan.workload)?.row.wanted !== "removed";
  const instanceNeeds = allNeeds.filter((need) => !need.startsWith("driver:") && (needsSecrets || !need.startsWith("secret:")));
  // A bidder needs each volume's new storage, and must have no data of the volume there: a migration overwrites nothing.
  const storageNeeds = plan.volumes.flatMap((move) => [
    driverNeed(move.to),
    // An image that is made in the raw disk's own folder is checked by the node itself. So is a cloud disk, which is not chosen yet.
    ...(lacksDisk(move.to) || (plan.to === plan.from && convertsInFolder(move))
      ? []
      : [`no-volume:${storageKey(move.to)}:${move.id}`]),
  ]);
  const needs = [...new Set([...instanceNeeds, ...storageNeeds, ...copierNeeds(plan)])];
  if (movingSpec === undefined) return { plan, needs, backupNeeds: [], reservation: noReservation };
  const reservation = group.members.length > 0 ? roomOfMembers(world, group) : reservationIn(world, movingSpec.template);
  return { plan, needs, backupNeeds: listBackupNeeds(world, movingSpec, group.members), reservation };
}

/** A volume that no instance has stays in its node's pool. */
export function constraintsOfMove(world: World, { spec, from, to }: MovePlan): Constraints {
  const pool = findCandidate(world, to ?? from)?.pool ?? "default";
  return spec?.constraints ?? { pool, classes: [], nodes: [], labels: {}, notLabels: {} };
}

const groupOfPlan = (world: World, plan: MovePlan) => groupOfVolume(world, plan.volumes[0]?.id ?? "");

/** Both sides need rsync, unless all volumes are known to be a machine's raw disks. A qcow2 image or the firmware's files lie in a folder. */
function copierNeeds({ volumes: moves, spec }: MovePlan): readonly string[] {
  const machine = spec?.template.vm;
  const isMachineWithoutFirmware = machine !== undefined && (machine.firmware ?? machine.tpm) === undefined;
  const hasOnlyRawDisks = isMachineWithoutFirmware && !moves.some(keepsImage);
  return hasOnlyRawDisks ? [] : ["program:rsync"];
}

/**
 * Evaluates an auction. `nothing` records no event, so that the leader asks the nodes again.
 * 1. An auction that is no longer wanted, or did not ask for all of today's needs, is ignored.
 * 2. If the source can send and any node bids, the highest score wins at once, also while other answers are missing.
 * 3. Otherwise, a missing answer has the auction repeated for up to `patienceMs`.
 * 4. Otherwise the operation fails. A lack of the source is named in place of those of the other nodes.
 */
export function decideTarget(world: World, command: typeof ChooseVolumeTarget.Type, { at: now }: DecideContext): Decision {
  const { id, answers, selection } = command;
  const lot = findMoveLot(world, id);
  const stored = world.get(operations, id);
  if (lot === undefined || stored === undefined) return nothing;
  // An answer says nothing about a need that the node was not asked for.
  const wereAllNeedsAsked = lot.needs.every((need) => command.needs.includes(need));
  if (!wereAllNeedsAsked) return nothing;

  const pass: Pass = { world, operation: readOperation(world, [volumeMigration], stored), now };
  const chosen = chooseNode(world, lot, { selection, answers, ledger: new Ledger(world) });
  if ("node" in chosen) return { events: [...beginMove(world, id, lot, chosen.node), ...beginStep(pass, lot.target, copy)] };

  const heard = [lot.plan.from, ...listCandidates(lot.plan, selection)].map((node) => answers[node]);
  if (!heard.every(isBidAnswer) && now < lot.target.since + patienceMs) return nothing;
  if (operationWaitsForTrial(heard, lot.target.since, now)) return nothing;
  return { events: endTarget(pass, lot.target, "failed", chosen.why).events };
}

const listCandidates = ({ from, to }: MovePlan, { nodes }: Bidding["selection"]): readonly string[] =>
  to === null ? nodes.filter((node) => node !== from) : [to];

/** The best bidder, or why the volumes cannot move. */
export function chooseNode(world: World, demand: MoveDemand, bidding: Bidding): { node: string } | { why: string } {
  const { plan } = demand;
  const { selection, answers, ledger } = bidding;
  const sourceLack = findLack(answers[plan.from], copierNeeds(plan));
  if (sourceLack !== null) return { why: `it cannot be sent: ${sourceLack}` };
  const lacksBackups = (node: string): boolean => cannotBackUp(answers[node], demand.backupNeeds);
  const needs = lacksBackups(plan.from) ? demand.needs : [...demand.needs, ...demand.backupNeeds];
  const results = listCandidates(plan, selection).map((node) =>
    evaluateAnswer(world, ledger, { ...demand, needs }, node, answers[node]),
  );
  const bids = results.filter((result) => result.is === "bid");
  // A node that can back the volumes up comes first, and then the one with the fewest siblings, as in the instance's own auction.
  // Of equal scores, the node that comes first in the selection wins.
  const [winner] = bids.toSorted(
    (a, b) => Number(lacksBackups(a.node)) - Number(lacksBackups(b.node)) || a.siblings - b.siblings || b.score - a.score,
  );
  if (winner !== undefined) return { node: winner.node };
  const namedNodes = results.filter((result) => result.is === "no-bid").slice(0, namedNodesMax);
  // `selection.others` counts the nodes that were not asked, by their reasons.
  const reasons = [...namedNodes.map(({ node, why }) => `${node}: ${why}`), ...selection.others.map(tallyText)];
  if (reasons.length === 0) return { why: "there is no other node" };
  const volumeIds = plan.volumes.map(({ id }) => id);
  return { why: nameVolumesIn(world, ["no node can take it", ...reasons].join("; "), volumeIds) };
}

/** The room that the volumes and their instances take on the target. */
export const roomOfMove = (world: World, { plan, reservation }: MoveDemand): Reservation =>
  plan.volumes.reduce((sum, { id, to }) => plus(sum, roomFor(to, roomBytesOf(world, id))), reservation);

/** The node's own words for the first of these needs that it does not meet, or null. A node without an answer fails even if there are no needs. */
function findLack(answer: unknown, needs: readonly string[]): string | null {
  if (!isBidAnswer(answer)) return "it does not answer";
  const [firstLack] = needs.flatMap((need) => answer.lacks[need] ?? []);
  return firstLack ?? null;
}

/** The node's score, or the first reason why it cannot take the volumes. The leader computes the score from the node's offer and the rows. */
function evaluateAnswer(world: World, ledger: Ledger, demand: MoveDemand, node: string, answer: unknown): Bid | NoBid {
  const { plan, needs } = demand;
  const noBid = (why: string): NoBid => ({ is: "no-bid", node, why });
  // `whyNotTarget` refuses a node that is silent, off duty or too old, does not fit the workload, or has a replica or leftovers of a volume.
  // `whyProtected` refuses one whose network an operation is changing.
  const obstacle = whyNotTarget(world, plan, node) ?? whyProtected(world, node) ?? findLack(answer, needs);
  if (obstacle !== null) return noBid(obstacle);
  const diskRequest = findDiskRequest(world, plan);
  const diskObstacle = diskRequest === undefined ? null : new DiskAllocator(world, node).whyNotOn(node, diskRequest);
  if (diskObstacle !== null) return noBid(diskObstacle);
  const candidate = findCandidate(world, node);
  // `findLack` has refused an invalid answer already. It is tested again for its type.
  if (candidate === undefined || !isBidAnswer(answer)) return noBid("it has left the cluster");
  if (plan.volumes.some(({ id }) => spareCopyHolders(world, id).includes(node)))
    return noBid("it has not yet deleted an earlier copy");
  // The instance could not start beside a sibling, and would stay down. A person who names the node may be about to move that sibling.
  const siblings = countSiblings(world, plan, candidate);
  if (siblings > 0 && plan.to === null && plan.spec?.spread?.strict === true)
    return noBid("it has another instance, and the spread is strict");
  // The instance will follow its volumes, so another node must have its fixed ports free.
  const ownPorts = node === plan.from ? [] : fixedPortKeys(plan.spec?.template.ports ?? []);
  const takenPort = ownPorts.find((port) => ledger.isPortTaken(node, port));
  if (takenPort !== undefined) return noBid(`another instance has port ${takenPort.split("/")[0]}`);
  const groupPorts = node === plan.from ? [] : portsOfGroup(groupOfPlan(world, plan));
  const takenGroupPort = groupPorts.find((port) => ledger.isPortTaken(node, port));
  if (takenGroupPort !== undefined) return noBid(`another instance has port ${takenGroupPort}`);
  const entrancePort = [...ownPorts, ...groupPorts].find((port) => ledger.isEntrancePort(node, port));
  if (entrancePort !== undefined) return noBid(`the entrance has port ${entrancePort}`);

  const supply = { offer: answer.offer, reserved: ledger.account("node", node).reserved, limits: candidate.profile.limits };
  // The score grows with the share of the node that stays free. A node without room for the demand gets a reason instead.
  const score = computeScore(roomOfMove(world, demand), supply, poolRules(world, candidate.pool));
  return typeof score === "number" ? { is: "bid", node, score, siblings } : noBid(noBidText(score));
}

/** How many other instances of the workload are on the node, or in its domain if the workload spreads by a label. */
function countSiblings(world: World, { workload, slot, spec }: MovePlan, node: Candidate): number {
  if (spec === undefined) return 0;
  const others = world.by(placements, "workload", workload).filter(({ row }) => row.slot !== slot && isActive(row));
  return new Spread(world, spreadKeyOf(spec), others).countAt(node);
}

function findDiskRequest(world: World, plan: MovePlan): DiskRequest | undefined {
  const wanted = plan.volumes.filter(({ to }) => lacksDisk(to)).map(({ id }) => ({ id, sizeBytes: roomBytesOf(world, id) }));
  return wanted.length === 0 ? undefined : requestOfVolumes(world, wanted);
}

/** The order for a new cloud disk, and the migration's row. Both nodes see that row, and it reserves the room on the winner. */
function beginMove(
  world: World,
  id: string,
  { plan, spec, target, reservation }: MoveLot,
  winner: string,
): readonly DomainEvent[] {
  const diskRequest = findDiskRequest(world, plan);
  const disk = diskRequest && new DiskAllocator(world, `${id}/${target.since}`).take(winner, diskRequest);
  const { cpuMillis, memoryBytes, diskBytes } = reservation;
  const { bytesPerSecond = null, keepMs: requestedKeepMs = defaultKeepMs } = spec.request;
  // The data that a restore has replaced stays in the source's copy. That copy is then kept for at least a day, whatever the request says.
  const leavesReplacedData =
    listLeftBehind(
      world,
      plan.volumes.filter((move) => !keepsImage(move)),
    ).length > 0;
  const begun = VolumeMigrationBegun.of(id, {
    source: identifyHost(world, plan.from),
    target: identifyHost(world, winner),
    mode: plan.mode,
    volumes: plan.volumes.map((move) => (disk !== undefined && lacksDisk(move.to) ? { ...move, to: disk.storage } : move)),
    instance: { cpuMillis, memoryBytes, diskBytes },
    bytesPerSecond,
    keepMs: leavesReplacedData ? Math.max(requestedKeepMs, replacedKeptMs) : requestedKeepMs,
  });
  return [...(disk?.events ?? []), begun];
}

/** The incarnation tells this host from a later one of the same name. The stream's TLS is pinned to the key. */
function identifyHost(world: World, node: string) {
  const agent = world.get(agents, node)?.row;
  return { node, incarnation: agent?.incarnation ?? 0, key: agent?.key ?? "" };
}
