/**
 * Decides how a drain moves its node's volumes (docs/internals/storage.md). It starts ordinary migrations, one
 * at a time, while the planner lets their instances run on (`listAwaitedVolumes`). Each set of volumes has one of these outcomes:
 * - It moves. The drain waits until the node has deleted its copy, since a drained node may be switched off or erased.
 * - It is known not to move before anything is copied: the rows refuse it, or no node bids. That is recorded, and its instances then stop
 *   like any that can run nowhere else.
 * - Its migration fails or is cancelled. No plan has warned of that, so the drain stops no instance of it, and waits for a person.
 * A volume on a cloud disk is copied only if its disk cannot move (../disk/drain.ts).
 */
import * as Schema from "effect/Schema";
import { hash } from "node:crypto";
import { agents } from "../../cluster/agent/state.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { cutWhy } from "../../maintenance/operation/move-target.ts";
import { holderOfThing, operations, targetId, targets } from "../../maintenance/operation/state.ts";
import { holdRefusal } from "../../maintenance/operation/wave-plan.ts";
import { hasInputs } from "../../scheduling/plan/succession.ts";
import { riskClassOf } from "../../sites/profile/state.ts";
import { groupOfVolume } from "../../storage/claim/application-volumes.ts";
import { usersOfVolume } from "../../storage/failover/volume-failover.ts";
import { VolumeLeftByDrain } from "../../storage/volume/events.ts";
import { listTiedVolumes, unbound, volumesOf, type Volume } from "../../storage/volume/state.ts";
import { instanceOf, isActive, type Placement } from "../../workloads/placement/state.ts";
import { findDataFolder, hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { successors } from "../../workloads/successor/state.ts";
import { migrations } from "../vm/state.ts";
import { specOfMove, startMove } from "./choose.ts";
import type { MoveRequest } from "./commands.ts";
import { describeMove, holdsOfMove, volumeMigration, whyWait, type MoveSpec } from "./kind.ts";
import { findOwner, findUsers, planMove, type MovePlan } from "./plan.ts";
import { volumeMigrations, type VolumeMigrationRow } from "./state.ts";
import { explainComingSwitchover } from "../../storage/standby/switchover.ts";
import { whyUsersRunOn } from "../../scheduling/plan/held-drain.ts";
import { hasLeavingDisk, reviewDrainedDisk } from "../disk/drain.ts";
import { findDisk } from "../../storage/cloud-disk/users.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const DrainMove = Schema.Struct({
  volumes: Schema.Array(Schema.String),
  /** `moved`: they are on their new node, and this one still has its copy. `staying`: the drain goes on without them. */
  state: Schema.Literals(["waiting", "moving", "moved", "staying", "failed"]),
  /** The progress, or the reason. */
  detail: Schema.String,
  operation: Schema.optionalKey(Schema.String),
});
export type DrainMove = typeof DrainMove.Type;

/** `start` is set if nothing but its turn keeps the migration from starting. */
type Reviewed = DrainMove & { readonly start?: { readonly id: string; readonly spec: MoveSpec } };

/** The most volumes that one entry records as left. */
const leftMax = 200;

export const listDrainMoves = (world: World, node: string, now: number): readonly DrainMove[] =>
  reviewMoves(world, node, now).map(({ start: _start, ...move }) => move);

/** Whether the node's evacuation has to wait for its volumes. */
export const hasOpenMoves = (world: World, node: string, now: number): boolean =>
  hasLeavingDisk(world, node) || reviewMoves(world, node, now).some(({ state }) => state !== "staying");

/** Records the volumes that cannot move, or else starts the next migration. With no events, the drain waits or has done its part. */
export function decideDrainStep(world: World, node: string, now: number): readonly DomainEvent[] {
  const order = world.get(agents, node)?.row.volumeMoves;
  if (order === undefined || listOpenOperations(world, node).length > 0) return [];
  const moves = reviewMoves(world, node, now);
  const unrecorded = new Set(listTiedVolumes(world, node).flatMap(({ id, row }) => (row.leftByDrain?.order === order ? [] : id)));
  const recordLeft = (ids: readonly string[], why: string): readonly DomainEvent[] =>
    ids.filter((id) => unrecorded.delete(id)).map((id) => VolumeLeftByDrain.of(id, { order, why: cutWhy(why) }));

  const left = moves.flatMap(({ state, volumes, detail }) => (state === "staying" ? recordLeft(volumes, detail) : []));
  if (left.length > 0) return left.slice(0, leftMax);
  const start = moves.find((move) => move.start !== undefined)?.start;
  if (start === undefined) return [];
  const started = startMove(world, start.id, start.spec);
  return "rejected" in started ? recordLeft(start.spec.volumes, started.message) : started.events;
}

/**
 * The migration by which a drain would move the volume, or why there is none. The source keeps its copy only until both sides have read
 * all the data again: a copy that was kept for a day would keep the volume from leaving its new node when that one drains next.
 */
export function planDrainMove(world: World, volume: Volume, cold = false): { request: MoveRequest; plan: MovePlan } | Rejection {
  const to = findNodeOfOtherVolumes(world, volume);
  const request = { volume: volume.id, keepMs: 0, ...(to !== undefined && { to }), ...(cold && { cold }) };
  const plan = planMove(world, request);
  if ("rejected" in plan) return plan;
  const byHand = `to move it all the same: aether volume migrate ${nameOfVolume(world, volume.id)}`;
  const riskClass = riskClassOf(world, "volumeMigration");
  if (riskClass === "disabled" || riskClass === "two-people")
    return reject("forbidden", `the site's profile gives migrations the class ${riskClass}`, "see: aether site gate list");
  const specs = [plan.spec ?? [], groupOfVolume(world, volume.id).members.map(({ spec }) => spec)].flat();
  const atHome = specs.find(hasHomeNode);
  if (atHome === undefined) return { request, plan };
  const tie = atHome.template.stay === true ? "has stay = true" : `also writes to ${findDataFolder(atHome)} on ${plan.from}`;
  return reject("conflict", `its instance ${tie}`, byHand);
}

/** Why a drain's migration that has copied most of the data may not stop the instances yet, or null. A `moving` one goes on by itself. */
export function findStopHold(
  world: World,
  id: string,
  row: VolumeMigrationRow,
  now: number,
): Pick<DrainMove, "state" | "detail"> | null {
  const spec = world.get(operations, id)?.row.spec as MoveSpec | undefined;
  if (spec?.isOfDrain !== true || row.phase !== "copying") return null;
  const users = findUsers(world, row.volumes).filter((user) => isActive(user.row));
  const chosen = users.flatMap((user) => world.get(successors, instanceOf(user.id)) ?? []);
  const loading = chosen.find((successor) => !hasInputs(successor.row));
  if (loading !== undefined) {
    const { node, report } = loading.row;
    if (report === null) return { state: "moving", detail: `${node} loads what ${nameOfVolume(world, loading.id)} needs` };
    return { state: "waiting", detail: `${node} cannot load what ${nameOfVolume(world, loading.id)} needs: ${report.fault}` };
  }
  const why = whyUsersRunOn(world, users, now);
  return why === null ? null : { state: "waiting", detail: `the switch waits: ${why}` };
}

export const findMachine = (world: World, volume: Volume): Placement | undefined =>
  findOwner(world, volume).spec?.template.kind === "vm" ? usersOfVolume(world, volume.id)[0] : undefined;

export const formatRefusal = ({ message, hint }: Rejection): string => (hint ? `${message}; ${hint}` : message);

function reviewMoves(world: World, node: string, now: number): readonly Reviewed[] {
  const order = world.get(agents, node)?.row.volumeMoves;
  if (order === undefined) return [];
  const moves: Reviewed[] = [...listBegunMoves(world, node, now)];
  const listed = new Set(moves.flatMap(({ volumes }) => volumes));
  for (const volume of listTiedVolumes(world, node).toSorted((a, b) => byText(a.id, b.id))) {
    if (listed.has(volume.id)) continue;
    const move = reviewVolume(world, volume, order, now);
    for (const id of move.volumes) listed.add(id);
    moves.push(move);
  }
  return moves;
}

const listOpenOperations = (world: World, node: string) =>
  world
    .by(operations, "is", "open")
    .filter(({ row }) => row.kind === volumeMigration.name && (row.spec as MoveSpec).from === node);

/** The migrations that leave the node, whoever has asked for them, until it has deleted the copies that nobody is to keep. */
function* listBegunMoves(world: World, node: string, now: number): Iterable<DrainMove> {
  const open = listOpenOperations(world, node);
  for (const { id, row: operation } of open) {
    const spec = operation.spec as MoveSpec;
    const row = world.get(volumeMigrations, id)?.row;
    const move = { volumes: spec.volumes, operation: id };
    if (row === undefined) yield { ...move, state: "moving", detail: whyWait(world, spec) ?? "the nodes are asked for bids" };
    else if (row.commit !== null) yield { ...move, state: "moved", detail: "both sides read all the data again" };
    else yield { ...move, ...describeCopy(world, id, row, now) };
  }
  const deleting = { state: "moved", detail: `${node} deletes its copy` } as const;
  for (const { id, row } of world.by(volumeMigrations, "node", node)) {
    if (row.commit === null || open.some((operation) => operation.id === id)) continue;
    const move = { volumes: row.volumes.map((volume) => volume.id), operation: id };
    if (row.phase === "disputed") yield { ...move, state: "failed", detail: `${row.why}; ${node} keeps its copy` };
    else if (row.phase === "discarding" || row.keepMs === 0) yield { ...move, ...deleting };
  }
  for (const { id, row } of world.by(migrations, "node", node))
    if (row.phase === "committed" && row.volumes.length > 0)
      yield { volumes: row.volumes.map((volume) => volume.id), operation: id, ...deleting };
}

function describeCopy(world: World, id: string, row: VolumeMigrationRow, now: number): Pick<DrainMove, "state" | "detail"> {
  const hold = row.source.report?.state === "copied" ? findStopHold(world, id, row, now) : null;
  return hold ?? { state: "moving", detail: describeMove(world, row) };
}

/** What passes by itself is checked before the plan, because a refusal of the plan leaves the volume behind and stops its instance. */
function reviewVolume(world: World, volume: Volume, order: number, now: number): Reviewed {
  const { id, row } = volume;
  if (row.leftByDrain?.order === order) return { volumes: [id], state: "staying", detail: row.leftByDrain.why };
  const disk = findDisk(world, row);
  const ofDisk = disk?.row.state === "kept" ? reviewDrainedDisk(world, disk, now) : null;
  if (ofDisk !== null) return ofDisk;
  const passing = whyNotYet(world, volume);
  if (passing !== null) return { volumes: [id], state: "waiting", detail: passing };
  const planned = planDrainMove(world, volume);
  if ("rejected" in planned) return { volumes: [id], state: "staying", detail: formatRefusal(planned) };

  const spec: MoveSpec = { ...specOfMove(planned.request, planned.plan), isOfDrain: true };
  const { volumes } = spec;
  // The id follows from the order, so a new leader finds the attempt that was made, and only a new order makes another.
  const operation = hash("sha256", `${order}/${volumes.toSorted(byText)[0]}`).slice(0, 8);
  const attempt = world.get(operations, operation)?.row;
  if (attempt !== undefined) {
    const target = world.get(targets, targetId(operation, row.node))?.row;
    const foundNoNode = attempt.stopped?.as === "failed" && target?.hasChanged === false;
    const detail = target?.why || (attempt.stopped?.why ?? "it has ended");
    return { volumes, operation, state: foundNoNode ? "staying" : "failed", detail };
  }
  const hold =
    holdRefusal(world, { things: holdsOfMove(spec) })?.message ??
    whyUsersRunOn(world, findUsers(world, planned.plan.volumes), now);
  if (hold !== null) return { volumes, state: "waiting", detail: hold };
  return { volumes, state: "waiting", detail: "its turn has not come", start: { id: operation, spec } };
}

function whyNotYet(world: World, volume: Volume): string | null {
  const { node } = volume.row;
  if (!isSettled(world)) return "not all agents have reported since the recovery";
  if (world.get(agents, node)?.row.contact === "suspected") return `${node} does not answer`;
  const holder = holderOfThing(world, `volume/${volume.id}`);
  if (holder !== undefined) return `operation ${holder} comes first`;
  const machine = findMachine(world, volume);
  return machine === undefined
    ? explainComingSwitchover(world, volume)
    : `the machine ${instanceOf(machine.id)} has yet to migrate or to stop`;
}

/** An instance that reads another workload's volume can only run where that has gone. */
function findNodeOfOtherVolumes(world: World, volume: Volume): string | undefined {
  const { workload, slot, spec } = findOwner(world, volume);
  const needed = volumesOf(world, workload, slot, spec?.template.volumes ?? []);
  return needed.find(({ row }) => !isShared(row.driver) && row.node !== unbound && row.node !== volume.row.node)?.row.node;
}
