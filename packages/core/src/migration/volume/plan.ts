/**
 * Decides what a request to migrate a volume would do, or why it cannot. The command, its auction and `--dry-run` all ask `planMove`. It
 * reads only the rows, and asks no node for room. The first of its steps that refuses gives the answer:
 * 1. The volume must exist. Its destination follows from the request, and so do the other volumes that go with it.
 * 2. `validateRequest` checks that the destination makes sense, and that the volume's node can send.
 * 3. `volumeRefusal` checks each volume that moves, the named one first.
 * 4. No placement may still hold a volume that its workload has given up.
 * 5. `whyNotTarget` checks the target, if it is known. Otherwise the auction checks each bidder.
 * 6. `chooseMode` says how the data moves, unless the request is `cold`. It refuses to stop a machine unasked.
 *
 * A volume's storage is its driver with its location, and `isSamePlace` compares those two. The drivers `shared` and `nfs` are shared
 * (`isShared`): every node reaches their data. All others are local.
 */
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import type { MoveRequest } from "./commands.ts";
import { convertsImage, type MoveMode, type VolumeMove } from "./protocol.ts";
import { entryOfVolume, replicationOf } from "../../storage/volume/replicas.ts";
import { volumes, volumesOf, type Volume } from "../../storage/volume/state.ts";
import { tallyText } from "../../workloads/auction/reasons.ts";
import { spareHolders } from "../vm/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { specWithDisks } from "../../workloads/placement/disks.ts";
import { isActive, type Placement } from "../../workloads/placement/state.ts";
import { findCandidate, ineligibilityForNew } from "../../workloads/placement/eligibility.ts";
import { whyImmovable } from "../../scheduling/mobility/migratable.ts";
import { listTravelling } from "../../scheduling/mobility/travelling-snapshots.ts";
import { isResponding, userOfVolume, usersOfVolume } from "../../storage/failover/volume-failover.ts";
import { workloadOfVolume, isApplicationVolume } from "../../workloads/placement/volume-users.ts";
import { findRival, rivalText } from "../../storage/failover/volume-rival.ts";
import { firmwarePath } from "../../workloads/spec/firmware.ts";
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
  type Storage,
  type VolumeUse,
  lacksDisk,
  asDeclared,
} from "../../workloads/spec/storage.ts";
import { locationFaults, whyNotDrbd, whyNotShared } from "../../workloads/spec/volume-rules.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { groupOfVolume } from "../../storage/claim/application-volumes.ts";
import {
  findMismatch,
  formerGroupVolumesOn,
  membersOf,
  ownVolumesOf,
  volumesOfGroup,
  whyNotOnOneNode,
  type Member,
} from "../../storage/claim/volume-group.ts";
import { validateConversion, validateFirmware, whyNotReceiver } from "./conversion.ts";
import { rootDiskRefusal } from "./root-disk.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";
import { abilitiesOf, isImage, isMirrored, isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { noCloudRefusal } from "../../workloads/workload/volume-refusals.ts";
import { describeLoss } from "../../storage/volume/loss.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { validateNoKeptCopy, validateNoLeftovers, validateNoReaders, validateSnapshots, volumeConflict } from "./other-copies.ts";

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
  /** The named volume comes first. An instance needs its local volumes on one node, so the others go with it. */
  readonly volumes: readonly VolumeMove[];
  /** "WORKLOAD.SLOT", or null if no instance wants the volume. */
  readonly instance: string | null;
  /** The placement that has one of the volumes now, if any. */
  readonly user: Placement | undefined;
}

/** Where the named volume is to be afterwards. */
interface Destination {
  /** Null: the best bidder. */
  readonly node: string | null;
  readonly storage: Storage;
  readonly changesStorage: boolean;
}

/** The most volumes that one migration takes. */
const movedMax = 64;

export function planMove(world: World, request: MoveRequest): MovePlan | Rejection {
  const volume = world.get(volumes, request.volume);
  if (volume === undefined) return noVolume(request.volume);
  const { id, row } = volume;
  const owner = findOwner(world, volume);
  const destination = resolveDestination(volume, request);
  const to = destination.node;
  const companions = to === row.node ? [] : findCompanions(world, owner, volume);

  const requestRefusal = validateRequest(world, volume, owner, destination);
  if (requestRefusal !== null) return requestRefusal;
  const ownRefusal = volumeRefusal(world, volume, destination.storage);
  if (ownRefusal !== null) return ownRefusal;
  // Companions change only their node, and keep their driver. A copy of one on a cloud disk gets another disk.
  for (const companion of companions) {
    const companionRefusal = volumeRefusal(world, companion, companion.row);
    if (companionRefusal !== null) return companionRefusal;
  }

  const moves = [
    describeMove(volume, owner, destination.changesStorage ? destination.storage : undefined),
    ...companions.map((companion) => describeMove(companion, owner, asDeclared(companion.row))),
  ];
  const name = nameOfVolume(world, id);
  if (moves.length > movedMax)
    return reject(
      "too_large",
      `${moves.length} volumes would go with ${name}, and at most ${movedMax} can`,
      "run fewer instances",
    );
  const users = findUsers(world, moves);
  const user = users.find((each) => isActive(each.row)) ?? users[0];
  if (user !== undefined && owner.spec === undefined)
    return reject("conflict", `${user.id} has not yet let go of ${name}`, `see: aether volume show ${name}`);
  const instance = owner.spec === undefined ? null : `${owner.workload}.${owner.slot}`;
  const plan = { ...owner, from: row.node, to, volumes: moves, instance, user };
  const targetFault = to === null ? null : whyNotTarget(world, plan, to);
  if (targetFault !== null) return reject("conflict", `${to} cannot take ${name}: ${targetFault}`, `see: aether node show ${to}`);

  const chosen = request.cold === true ? ({ mode: "cold" } as const) : chooseMode(world, plan, destination);
  if ("rejected" in chosen) return chosen;
  return (chosen.mode === "cold" ? rootDiskRefusal(world, owner, row.node, to) : null) ?? { ...plan, mode: chosen.mode };
}

/** A request that names no node goes to the best bidder. If it names a storage, the volume stays on its node instead. */
function resolveDestination({ row }: Volume, request: MoveRequest): Destination {
  const node = request.to ?? (request.storage === undefined ? null : row.node);
  const named = request.storage ?? asDeclared(row);
  const keepsDisk = node === row.node && lacksDisk(named) && isOnCloudDisk(row.driver);
  const storage = keepsDisk ? storageOf(row) : named;
  return { node, storage, changesStorage: !isSamePlace(storage, row) };
}

/** The other local volumes of the instance and of its group on the same node, without those that it only reads from another workload. */
function findCompanions(world: World, owner: Owner, volume: Volume): readonly Volume[] {
  const ownEntries = entriesOf(owner).filter((entry) => !isReader(entry));
  const own = localVolumesOn(world, owner, ownEntries, volume.row.node);
  const hasGroup = groupOfVolume(world, volume.id).members.length > 0;
  const others = hasGroup ? groupVolumesOn(world, volume.id, volume.row.node) : formerGroupVolumesOn(world, own, volume.row.node);
  const all = [...own, ...others];
  return [...new Map(all.map((each) => [each.id, each])).values()].filter(({ id }) => id !== volume.id);
}

/** With the volumes of instances that were scaled away. Such an instance could not come back if its volume stayed behind. */
function groupVolumesOn(world: World, id: string, node: string): readonly Volume[] {
  const group = groupOfVolume(world, id);
  const all = [...volumesOfGroup(world, group), ...group.members.flatMap((member) => ownVolumesOf(world, member))];
  return all.filter(({ row }) => row.node === node);
}

function describeMove({ id, row }: Volume, { spec }: Owner, newStorage?: Storage): VolumeMove {
  const from = storageOf(row);
  // A volume without an owner counts as a machine's: only its data can tell, and a device can only be a machine's.
  const isMachine = spec === undefined ? row.shortName === undefined : spec.template.kind === "vm";
  return {
    id,
    from,
    to: newStorage ?? from,
    sizeBytes: row.sizeBytes,
    tenant: row.tenant,
    isMachine,
    ...(row.isLimited && { isLimited: true }),
  };
}

/** An instance wants a volume if its workload is declared, and the volume is attached to it or is named in the workload's file. */
export function findOwner(world: World, volume: Volume): Owner {
  const workload = workloadOfVolume(world, volume.id);
  // `attachedTo` is "WORKLOAD.SLOT".
  const { attachedTo } = volume.row;
  // The lead's first instance stands for all users of an application's volume.
  const ownSlot = volume.row.shortName === undefined ? slotOf(volume.id) : "0";
  const slot = attachedTo?.slice(workload.length + 1) ?? ownSlot;
  const declared = world.get(workloads, workload)?.row.spec;
  if (declared === undefined) return { workload, slot, spec: undefined };
  const isWanted = (attachedTo ?? entryFor(workload, declared.template.volumes, volume.id)) !== undefined;
  return { workload, slot, spec: isWanted ? specWithDisks(world, `${workload}.${slot}`, declared) : undefined };
}

/** The placements that may be writing to these volumes, each once. A placement that is stopping still counts. */
export function findUsers(world: World, moves: readonly VolumeMove[]): readonly Placement[] {
  const usersById = new Map<string, Placement>();
  for (const move of moves) {
    const users = isApplicationVolume(world, move.id) ? usersOfVolume(world, move.id) : [findUser(world, move.id) ?? []].flat();
    for (const user of users) usersById.set(user.id, user);
  }
  return [...usersById.values()];
}

function findUser(world: World, volumeId: string): Placement | undefined {
  const user = userOfVolume(world, volumeId);
  if (user === undefined) return undefined;
  // An instance can run without a volume that it once had, or is to get. If its template is not known, it may have the volume.
  const entries = templateOf(world, user.row)?.volumes;
  if (entries === undefined) return user;
  const hasVolume = entries.some((entry) => volumeIdOf(user.row.workload, user.row.slot, entry) === volumeId);
  return hasVolume ? user : undefined;
}

function validateRequest(world: World, { id, row }: Volume, { spec }: Owner, destination: Destination): Rejection | null {
  const { node: to, storage, changesStorage } = destination;
  const changesNode = to !== row.node;
  // The cluster is unsettled after a recovery, until its agents have reported.
  if (!isSettled(world)) return unsettledRefusal();
  if (to !== null && findCandidate(world, to) === undefined)
    return reject("not_found", `there is no node ${to} with an agent`, "see: aether node list");
  const name = nameOfVolume(world, id);
  if (!changesNode && !changesStorage)
    return reject("conflict", `${name} is on ${to} already, with the driver ${row.driver}`, "name another node or driver");
  const diskRefusal = isOnCloudDisk(storage.driver) ? validateCloudDisk(world, storage, spec) : null;
  if (diskRefusal !== null) return diskRefusal;
  if (changesNode && isShared(storage.driver))
    return reject(
      "invalid",
      `on shared storage ${name} belongs to no node`,
      "leave the node out, or name a driver that is not shared",
    );
  if (changesNode && spec?.type === "daemon")
    return reject("conflict", `${name} belongs to a daemon, whose instance cannot leave its node`, "only its driver can change");
  if (!row.used) return noDataYet(world, id);
  if (!isResponding(world, row.node))
    return reject("conflict", `${name} is on ${row.node}, which does not answer`, `see: aether volume show ${name}`);
  const unfit = whyAgentIsUnfit(world, row.node);
  return unfit === null ? null : reject("conflict", `the agent of ${row.node} ${unfit}`, `see: aether node show ${row.node}`);
}

function validateCloudDisk(world: World, storage: Storage, spec: WorkloadSpec | undefined): Rejection | null {
  if (!supports(world, "cloudDisks")) return refuseFeature("cloudDisks");
  if (spec?.type === "daemon") return reject("conflict", "a daemon's instance never leaves its node", "name another driver");
  const [fault] = locationFaults(storage);
  return noCloudRefusal(world) ?? (fault === undefined ? null : reject("invalid", fault[1], fault[2]));
}

/** Why the volume cannot leave its place for this storage now, or null. decide.ts asks again until the commit, and aborts on a refusal. */
export function volumeRefusal(world: World, volume: Volume, storage: Storage): Rejection | null {
  const changesStorage = !isSamePlace(storage, volume.row);
  return (
    validateVolumeState(world, volume) ??
    (changesStorage ? validateNewStorage(world, volume, storage) : null) ??
    validateNoLeftovers(world, volume, changesStorage) ??
    validateNoReaders(world, volume) ??
    validateSnapshots(world, volume, storage) ??
    validateNoKeptCopy(world, volume)
  );
}

function validateVolumeState(world: World, volume: Volume): Rejection | null {
  const { id, row } = volume;
  const name = nameOfVolume(world, id);
  if (row.wanted !== "kept") return volumeConflict(world, id, `${name} is being deleted`);
  if (row.drbd !== undefined)
    return reject(
      "conflict",
      `${name} has synchronous copies`,
      `to move among them: aether node drain ${row.node}; else first: aether volume remove ${name} --copy NODE`,
    );
  if (!row.used) return noDataYet(world, id);
  const loss = describeLoss(world, row);
  if (loss !== undefined) return volumeConflict(world, id, `${name} is lost: ${loss}`);
  // A rival is another node that, after a recovery, claims to have newer data of the volume than its row knows.
  const rival = findRival(world, volume);
  if (rival !== undefined) return volumeConflict(world, id, rivalText(world, volume, rival));
  if (row.promotion !== null) return volumeConflict(world, id, `the replica of ${name} is being promoted`);
  return null;
}

/** The checks for a change of driver or location. A volume that only changes its node may be qcow2, or have a replica. */
function validateNewStorage(world: World, volume: Volume, storage: Storage): Rejection | null {
  const { id, row } = volume;
  const { spec } = findOwner(world, volume);
  // The leader has chosen the location of a cloud disk.
  const [locationFault] = isOnCloudDisk(storage.driver) ? [] : locationFaults(storage);
  if (locationFault !== undefined) {
    const [, message] = locationFault;
    return reject("invalid", message, "see: aether volume migrate --help");
  }
  const name = nameOfVolume(world, id);
  if (row.sizeBytes === 0 && abilitiesOf(storage.driver).form !== "folder")
    return reject("conflict", `${name} has no size, and ${storage.driver} needs one`, "first give it a size in its file");
  const conversionRefusal = convertsImage({ from: row, to: storage })
    ? validateConversion(nameOfVolume(world, volume.id), spec, storage)
    : null;
  if (conversionRefusal !== null) return conversionRefusal;
  if (row.replica !== null || replicationOf(world, id) !== undefined)
    return reject(
      "conflict",
      `${name} is replicated, and its replica has the driver ${row.driver}`,
      "leave replicate_every out, migrate it, and then write the new driver and replicate_every",
    );
  const entry = entryOfVolume(world, id);
  if (entry?.isLocal === true && isOnCloudDisk(storage.driver))
    return reject("conflict", `the file of ${name} says local = true`, "run the file again without that");
  const firmwareRefusal =
    spec === undefined || entry === undefined ? null : validateFirmware(nameOfVolume(world, volume.id), spec, entry, storage);
  if (firmwareRefusal !== null) return firmwareRefusal;
  // DRBD and shared storage need a workload that can move, and is a singleton. DRBD also needs a workload's file that names the volume.
  if (isMirrored(storage.driver) && !isMirrored(row.driver)) {
    const lack = spec === undefined || entry === undefined ? "no workload's file names it" : whyNotDrbd(spec, entry);
    if (lack !== null) return reject("conflict", `${name} cannot be on DRBD: ${lack}`, "run the file again with that change");
  }
  if (isShared(storage.driver) && spec !== undefined) {
    const lack = whyNotShared(spec);
    if (lack !== null) return reject("conflict", `${name} cannot be shared: ${lack}`, "run the file again with that change");
  }
  return usersRefusal(world, volume, storage);
}

/** Each user of an application's volume must be able to run with the new storage: as a singleton anywhere, or on the volume's node. */
function usersRefusal(world: World, { id, row }: Volume, { driver }: Storage): Rejection | null {
  if (row.shortName === undefined || row.keptFor === undefined) return null;
  const members = membersOf(world, row.keptFor).filter(
    (member) => entryFor(member.id, member.spec.template.volumes, id) !== undefined,
  );
  const why = isShared(driver) ? whyNotAnywhere(members) : (whyNotOnOneNode(members) ?? whyNotOn(world, members, row.node));
  return why === null
    ? null
    : reject("conflict", `${nameOfVolume(world, id)} cannot be on ${driver}: ${why}`, "deploy the blueprint with that changed");
}

function whyNotAnywhere(members: readonly Member[]): string | null {
  const unfit = members.find(({ spec }) => whyNotShared(spec) !== null);
  return unfit === undefined ? null : `for ${unfit.id}, ${whyNotShared(unfit.spec)}`;
}

function whyNotOn(world: World, members: readonly Member[], node: string): string | null {
  const candidate = findCandidate(world, node);
  const unmet = candidate && findMismatch({ members }, candidate);
  return unmet === undefined ? null : `${unmet.member.id} shares the volume, and cannot run on ${node} (${unmet.reason})`;
}

/** Why the node cannot take the volumes, or null. Its room is not checked: its bid tells that. */
export function whyNotTarget(world: World, plan: Owner & Pick<MovePlan, "from" | "volumes">, node: string): string | null {
  const contentFault = plan.volumes.flatMap((move) => whyNotReceiver(move, plan.from, node) ?? [])[0] ?? null;
  if (contentFault !== null || node === plan.from) return contentFault;
  const candidate = findCandidate(world, node);
  if (candidate === undefined) return "it has left the cluster";
  // A node is ineligible if it is silent or off duty, takes no new work, or does not meet the workload's constraints.
  const storages = plan.volumes.map(({ to }) => to);
  const reason = ineligibilityForNew(candidate, plan.spec?.constraints, storages);
  if (reason !== null) return tallyText({ reason, nodes: 1, detail: node });
  const unfit = whyAgentIsUnfit(world, node);
  if (unfit !== null) return `its agent ${unfit}`;
  const named = plan.volumes[0]?.id ?? "";
  const { members } = groupOfVolume(world, named);
  const unmet = whyNotOn(world, members, node);
  if (unmet !== null) return unmet;
  // A volume stays behind if the instance only reads it, or has got it since the migration began.
  const readByMembers = members.flatMap(({ id, spec }) =>
    localVolumesOn(world, { workload: id, slot: "0", spec }, spec.template.volumes, plan.from),
  );
  const neededVolumes = [
    ...localVolumesOn(world, plan, entriesOf(plan), plan.from),
    ...groupVolumesOn(world, named, plan.from),
    ...readByMembers,
  ];
  const staying = neededVolumes.find(({ id }) => plan.volumes.every((move) => move.id !== id));
  if (staying !== undefined)
    return `the instance also needs ${nameOfVolume(world, staying.id)}, which would stay on ${plan.from}`;
  for (const { id } of plan.volumes) {
    const row = world.get(volumes, id)?.row;
    const volumeName = nameOfVolume(world, id);
    // A node with a replica or with leftovers would set the arriving data aside.
    if (row?.replica?.node === node && row.replica.standbySince !== undefined)
      return `it has the standby of ${volumeName}; to switch over: aether volume promote ${volumeName}`;
    if (row?.replica?.node === node)
      return `it has the replica of ${volumeName}; name another node, or leave replicate_every out meanwhile`;
    if (row?.leftovers.some((leftover) => leftover.node === node))
      return `it has earlier data of ${volumeName}; delete that there`;
    if (spareHolders(world, "volume", id).includes(node))
      return `it has not yet deleted its copy of ${volumeName} from a live migration`;
  }
  return null;
}

/**
 * | the instance | mode | how the data moves |
 * |---|---|---|
 * | is not placed, or has been told to stop | `cold` | in one pass |
 * | is a process or a container | `precopy` | mostly while it runs; it stops for the last pass |
 * | is a machine, and the storage changes | `mirror` | its QEMU mirrors the disk |
 * | is a machine, and only the node changes | `live` | with the machine's live migration |
 *
 * A machine that cannot run on is refused, and is stopped only for a `cold` request. A stop loses its memory, and a root disk that is no volume.
 */
function chooseMode(world: World, plan: Omit<MovePlan, "mode">, { changesStorage }: Destination): { mode: MoveMode } | Rejection {
  const { user } = plan;
  const [move] = plan.volumes;
  if (user === undefined || !isActive(user.row) || move === undefined) return { mode: "cold" };
  if (!move.isMachine) return { mode: "precopy" };
  const cannotRunOn = (why: string): Rejection =>
    reject(
      "conflict",
      `${plan.instance} cannot run on while ${nameOfVolume(world, move.id)} moves: ${why}`,
      "to stop it meanwhile, add --cold",
    );
  // The machine may be the user of a companion only.
  if (findUser(world, move.id) === undefined) return cannotRunOn("it has not opened that volume yet");
  // `whyImmovable` has the conditions of any live migration, such as a running service under QEMU without `stay`.
  const obstacle = changesStorage ? whyNoMirror(world, plan, user, move) : whyImmovable(world, user);
  if (obstacle !== null) return cannotRunOn(obstacle);
  return { mode: changesStorage ? "mirror" : "live" };
}

function whyNoMirror(world: World, { from, to }: Omit<MovePlan, "mode">, { row }: Placement, move: VolumeMove): string | null {
  if (row.report?.state.phase !== "running") return "it is not running";
  if (isOnCloudDisk(move.to.driver)) return "a machine starts anew on a cloud disk";
  if (to !== from) return "a running machine changes its node and a driver in two steps";
  if (templateOf(world, row)?.vm?.engine !== "qemu") return "only QEMU mirrors a disk";
  if (isImage(move.to.driver)) return "a qcow2 image cannot be compared while a mirror writes to it";
  if (listTravelling(world, move.id).length > 0) return "its snapshots get another driver only while it is stopped";
  if (row.disks?.some(({ volume }) => volume === move.id))
    return "an attached disk cannot be mirrored, but it can be detached meanwhile";
  if (entryOfVolume(world, move.id)?.path === firmwarePath) return "that volume holds its firmware";
  // Other nodes can open the data on shared storage or DRBD, so the running placement must be the single writer already.
  if (migratesInPlace(move.to.driver) && row.singleton !== true) return "it has not started as a singleton";
  return null;
}

const entriesOf = ({ spec }: Owner): readonly VolumeUse[] => spec?.template.volumes ?? [];

/** The volumes of these entries that tie the instance to this node. */
const localVolumesOn = (
  world: World,
  { workload, slot }: Owner,
  entries: readonly VolumeUse[],
  node: string,
): readonly Volume[] => volumesOf(world, workload, slot, entries).filter(({ row }) => row.node === node && !isShared(row.driver));

const noDataYet = (world: World, id: string): Rejection =>
  reject("conflict", `${nameOfVolume(world, id)} has no data yet`, "remove it, and make it where you want it");
