/** What a request to migrate a volume would do, or why it cannot. The command, its auction and `--dry-run` all ask this. */
import { agentLevelOf } from "../../cluster/agent/state.ts";
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import type { MoveRequest } from "../../storage/migration/commands.ts";
import type { MoveMode, VolumeMove } from "../../storage/migration/protocol.ts";
import { volumeMigrations } from "../../storage/migration/state.ts";
import { formatSnapshotRemoval } from "../../storage/vm-snapshot/state.ts";
import { entryOfVolume, replicationOf } from "../../storage/volume/replicas.ts";
import { volumes, volumesOf, writerOf, type Volume } from "../../storage/volume/state.ts";
import { tallyText } from "../../workloads/auction/reasons.ts";
import { spareHolders } from "../../workloads/migration/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { specWithDisks } from "../../workloads/placement/disks.ts";
import { isActive, type Placement } from "../../workloads/placement/state.ts";
import { findCandidate, ineligibilityForNew } from "../../workloads/scheduler/eligibility.ts";
import { whyImmovable } from "../../workloads/scheduler/migratable.ts";
import { readersOf } from "../../workloads/scheduler/volume-claims.ts";
import { isResponding, userOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { findRival, rivalText } from "../../workloads/scheduler/volume-rival.ts";
import { firmwarePath, rootWithoutFiles } from "../../workloads/spec/firmware.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import {
  entryFor,
  isReader,
  isSamePlace,
  isShared,
  migratesInPlace,
  slotOf,
  storageOf,
  volumeIdOf,
  withStorage,
  type Storage,
  type VolumeUse,
} from "../../workloads/spec/storage.ts";
import { locationFaults, whyNotDrbd, whyNotShared } from "../../workloads/spec/volume-rules.ts";
import { workloads } from "../../workloads/workload/state.ts";

/** The instance that is to have a volume. `spec` has its attached disks, and is undefined if no instance wants the volume. */
interface Owner {
  readonly workload: string;
  readonly slot: string;
  readonly spec: WorkloadSpec | undefined;
}

export interface MovePlan extends Owner {
  readonly mode: MoveMode;
  readonly from: string;
  /** Null: the best bidder. */
  readonly to: string | null;
  /** The one that was named comes first. An instance needs its local volumes on one node, so the others go with it. */
  readonly volumes: readonly VolumeMove[];
  /** "WORKLOAD.SLOT", and its placement that has one of the volumes, as far as they exist. */
  readonly instance: string | null;
  readonly user: Placement | undefined;
}

export function planMove(world: World, request: MoveRequest): MovePlan | Rejection {
  const volume = world.get(volumes, request.volume);
  if (volume === undefined) return reject("not_found", `there is no volume ${request.volume}`, "see: aether volume list");
  const { id, row } = volume;
  const owner = findOwner(world, volume);
  const { workload, slot, spec } = owner;
  const storage = request.storage ?? storageOf(row);
  const isRebound = !isSamePlace(storage, row);
  const to = request.to ?? (request.storage === undefined ? null : row.node);
  const siblings = to === row.node ? [] : volumesOn(world, owner, row.node, (entry) => !isReader(entry));
  const all = [volume, ...siblings.filter((each) => each.id !== id)];
  const refusal =
    requestRefusal(world, volume, spec, storage, to) ??
    all.flatMap((each) => volumeRefusal(world, each, each === volume ? storage : each.row) ?? [])[0] ??
    null;
  if (refusal !== null) return refusal;
  // Without an owner only the data can tell, and a device can only be a machine's.
  const isMachine = spec === undefined || spec.template.kind === "vm";
  const moves = all.map((each, at) => {
    const from = storageOf(each.row);
    const { sizeBytes, tenant } = each.row;
    return { id: each.id, from, to: at === 0 && isRebound ? storage : from, sizeBytes, tenant, isMachine };
  });
  const instance = spec === undefined ? null : `${workload}.${slot}`;
  const [user] = findUsers(world, moves);
  if (user !== undefined && spec === undefined)
    return reject("conflict", `${user.id} has not yet let go of ${id}`, `see: aether volume show ${id}`);
  const plan = { ...owner, from: row.node, to, volumes: moves, instance, user };
  const bar = to === null ? null : whyNotTarget(world, plan, to);
  if (bar !== null) return reject("conflict", `${to} cannot take ${id}: ${bar}`, `see: aether node show ${to}`);
  const mode = request.cold === true ? "cold" : chooseMode(world, plan, isRebound);
  return typeof mode === "string" ? { ...plan, mode } : mode;
}

export function findOwner(world: World, volume: Volume): Owner {
  const workload = writerOf(volume);
  const { attachedTo } = volume.row;
  const slot = attachedTo?.slice(workload.length + 1) ?? slotOf(volume.id);
  const declared = world.get(workloads, workload)?.row.spec;
  const isWanted =
    declared !== undefined && (attachedTo ?? entryFor(workload, declared.template.volumes, volume.id)) !== undefined;
  return { workload, slot, spec: isWanted ? specWithDisks(world, `${workload}.${slot}`, declared) : undefined };
}

/** The placements that may be writing to them. */
export const findUsers = (world: World, moves: readonly VolumeMove[]): readonly Placement[] => [
  ...new Map(moves.flatMap(({ id }) => findUser(world, id) ?? []).map((user) => [user.id, user])).values(),
];

/** An instance can run without a volume that it once had, or is to get. */
function findUser(world: World, id: string): Placement | undefined {
  const user = userOfVolume(world, id);
  const entries = user && templateOf(world, user.row)?.volumes;
  return user && entries?.every((entry) => volumeIdOf(user.row.workload, user.row.slot, entry) !== id) === true
    ? undefined
    : user;
}

/** The volumes that tie the instance to this node. */
function volumesOn(world: World, { workload, slot, spec }: Owner, node: string, counts = (_entry: VolumeUse) => true) {
  const all = volumesOf(world, workload, slot, spec?.template.volumes.filter(counts) ?? []);
  return all.filter(({ row }) => row.node === node && !isShared(row.driver));
}

const isOld = (world: World, node: string): boolean => agentLevelOf(world, node) < 6;

const noDataYet = (id: string): Rejection =>
  reject("conflict", `${id} has no data yet`, "remove it, and make it where you want it");

function requestRefusal(
  world: World,
  { id, row }: Volume,
  spec: WorkloadSpec | undefined,
  storage: Storage,
  to: string | null,
): Rejection | null {
  if (!isSettled(world)) return unsettledRefusal();
  if (to !== null && findCandidate(world, to) === undefined)
    return reject("not_found", `there is no node ${to} with an agent`, "see: aether node list");
  if (to === row.node && isSamePlace(storage, row))
    return reject("conflict", `${id} is on ${to} already, with the driver ${row.driver}`, "name another node or driver");
  if (isShared(storage.driver) && to !== row.node)
    return reject(
      "invalid",
      `on shared storage ${id} belongs to no node`,
      "leave the node out, or name a driver that is not shared",
    );
  if (spec?.type === "daemon" && to !== row.node)
    return reject("conflict", `${id} belongs to a daemon, whose instance cannot leave its node`, "only its driver can change");
  if (!row.used) return noDataYet(id);
  if (!isResponding(world, row.node))
    return reject("conflict", `${id} is on ${row.node}, which does not answer`, `see: aether volume show ${id}`);
  return isOld(world, row.node) ? reject("conflict", `the agent of ${row.node} is older than 0.6.0`, "upgrade it first") : null;
}

function storageRefusal(world: World, volume: Volume, storage: Storage): Rejection | null {
  const { id, row } = volume;
  const { spec } = findOwner(world, volume);
  const [fault] = locationFaults(storage);
  if (fault !== undefined) return reject("invalid", fault[1], "see: aether volume migrate --help");
  if ((row.driver === "qcow2") !== (storage.driver === "qcow2"))
    return reject("conflict", "a migration converts no disk from or to qcow2", "restore its backup into a volume of that driver");
  if (row.replica !== null || replicationOf(world, id) !== undefined)
    return reject(
      "conflict",
      `${id} is replicated, and its replica has the driver ${row.driver}`,
      "leave replicate_every out, migrate it, and then write the new driver and replicate_every",
    );
  // A file that names the new driver would gain or lose the firmware's volume, and the machine would boot with an empty TPM.
  const entry = entryOfVolume(world, id);
  const hasFirmwareVolume = (at: Storage): boolean =>
    spec !== undefined &&
    entry !== undefined &&
    rootWithoutFiles({ ...spec.template, volumes: [withStorage(entry, at)] }) !== undefined;
  if (hasFirmwareVolume(row) !== hasFirmwareVolume(storage))
    return reject(
      "conflict",
      `${id} is a root disk, and ${storage.driver} keeps UEFI's variables and the TPM elsewhere than ${row.driver}`,
      "it can change among folder, shared and nfs, or between zfs and lvm",
    );
  if (storage.driver === "drbd" && row.driver !== "drbd") {
    const why = spec === undefined || entry === undefined ? "no workload's file names it" : whyNotDrbd(spec, entry);
    if (why !== null) return reject("conflict", `${id} cannot be on DRBD: ${why}`, "run the file again with that change");
  }
  const lack = spec === undefined || !isShared(storage.driver) ? null : whyNotShared(spec);
  return lack === null ? null : reject("conflict", `${id} cannot be shared: ${lack}`, "run the file again with that change");
}

/** Why the volume cannot leave its place for this storage now. It is asked again until the commit. */
export function volumeRefusal(world: World, volume: Volume, storage: Storage): Rejection | null {
  const { id, row } = volume;
  const rival = findRival(world, volume);
  const refusal = (why: string, hint = `see: aether volume show ${id}`): Rejection => reject("conflict", why, hint);
  if (row.wanted !== "kept") return refusal(`${id} is being deleted`);
  if (row.drbd !== undefined)
    return refusal(
      `${id} has synchronous copies`,
      `to move among them: aether node drain ${row.node}; else first: aether volume remove ${id} --copy NODE`,
    );
  if (!row.used) return noDataYet(id);
  if (rival !== undefined) return refusal(rivalText(volume, rival));
  if (row.promotion !== null) return refusal(`the replica of ${id} is being promoted`);
  const unfit = isSamePlace(storage, row) ? null : storageRefusal(world, volume, storage);
  if (unfit !== null) return unfit;
  // A node with leftovers sets aside what it finds at the volume's place: the source its kept copy, another one shared data.
  const aside = row.leftovers.find(({ node }) => node === row.node || (!isSamePlace(storage, row) && findCandidate(world, node)));
  if (aside !== undefined)
    return refusal(`${aside.node} has set earlier data of ${id} aside`, `delete that first; see: aether volume show ${id}`);
  const [reader] = readersOf(world, volume);
  if (reader !== undefined)
    return refusal(`${reader.id} reads ${id}`, `stop it first: aether workload stop ${reader.row.workload}`);
  // What a restore has kept stays with the source's copy. A qcow2 image would carry it along, where nothing would ever remove it.
  const snapshot = listSnapshots(world, id).find(({ keptUntil }) => keptUntil === undefined || row.driver === "qcow2");
  if (snapshot !== undefined)
    return refusal(
      `${id} has snapshots, and only its present data would be copied`,
      `remove each first, as with: ${formatSnapshotRemoval(world, id, snapshot)}`,
    );
  for (const { id: migration, row: earlier } of world.by(volumeMigrations, "volume", id)) {
    if (earlier.phase === "committed") return refusal(`migration ${migration} of ${id} has not passed its full verification`);
    // A volume has one spare copy at most. Only a person gives that up early: the request may come because the new data is gone.
    if (earlier.phase === "disputed" || (earlier.phase === "verified" && earlier.keepMs > 0))
      return refusal(
        `${earlier.source.node} keeps its copy of ${id} from migration ${migration}`,
        `if the present data is sound, first: aether volume remove ${id} --kept-copy`,
      );
  }
  return null;
}

/** What the rows say against a node, besides its bid. */
export function whyNotTarget(world: World, plan: Owner & Pick<MovePlan, "from" | "volumes">, node: string): string | null {
  if (node === plan.from) return null;
  const candidate = findCandidate(world, node);
  if (candidate === undefined) return "it has left the cluster";
  const reason = ineligibilityForNew(candidate, plan.spec?.constraints);
  if (reason !== null) return tallyText({ reason, nodes: 1, detail: node });
  if (isOld(world, node)) return "its agent is older than 0.6.0";
  const left = volumesOn(world, plan, plan.from).find(({ id }) => plan.volumes.every((each) => each.id !== id));
  if (left !== undefined) return `the instance also needs ${left.id}, which would stay on ${plan.from}`;
  for (const { id } of plan.volumes) {
    const row = world.get(volumes, id)?.row;
    // Such a node would set the arriving data aside.
    if (row?.replica?.node === node)
      return `it has the replica of ${id}; name another node, or leave replicate_every out meanwhile`;
    if (row?.leftovers.some((each) => each.node === node)) return `it has earlier data of ${id}; delete that there`;
    if (spareHolders(world, "volume", id).includes(node)) return `it has not yet deleted its copy of ${id} from a live migration`;
  }
  return null;
}

/** A machine that is placed is stopped only if the request says so: that loses its memory, and a root disk which is no volume. */
function chooseMode(world: World, plan: Omit<MovePlan, "mode">, isRebound: boolean): MoveMode | Rejection {
  const { user } = plan;
  const [move] = plan.volumes;
  if (user === undefined || !isActive(user.row) || move === undefined) return "cold";
  if (!move.isMachine) return "precopy";
  const unopened = findUser(world, move.id) === undefined ? "it has not opened that volume yet" : null;
  const why = unopened ?? (isRebound ? whyNoMirror(world, plan, user, move) : whyImmovable(world, user));
  if (why === null) return isRebound ? "mirror" : "live";
  return reject("conflict", `${plan.instance} cannot run on while ${move.id} moves: ${why}`, "to stop it meanwhile, add --cold");
}

function whyNoMirror(world: World, { from, to }: Omit<MovePlan, "mode">, { row }: Placement, move: VolumeMove): string | null {
  if (row.report?.state.phase !== "running") return "it is not running";
  if (to !== from) return "a running machine changes its node and a driver in two steps";
  if (templateOf(world, row)?.vm?.engine !== "qemu") return "only QEMU mirrors a disk";
  if (move.from.driver === "qcow2") return "a qcow2 image cannot be compared while it is in use";
  if (row.disks?.some(({ volume }) => volume === move.id))
    return "an attached disk cannot be mirrored, but it can be detached meanwhile";
  if (entryOfVolume(world, move.id)?.path === firmwarePath) return "that volume holds its firmware";
  return migratesInPlace(move.to.driver) && row.singleton !== true ? "it has not started as a singleton" : null;
}
