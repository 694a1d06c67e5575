/** Gives volumes to tasks and deletes them, under the rules of epochs in docs/internals/storage.md. */
import { dirname } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";
import { missingDataLack } from "@aether/core/internal/workloads/bid/protocol";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import {
  isReader,
  isSamePlace,
  isShared,
  isStandalone,
  isWritableByAll,
  volumeIdOf,
  type Storage,
  type VolumeUse,
} from "@aether/core/internal/workloads/spec/storage";
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import { isPrimaryOn, volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { View } from "../../ports.ts";
import { resolveAccount } from "../../workloads/runtime/account.ts";
import { ownAccountOf } from "../../workloads/runtime/confinement.ts";
import { timeText } from "../drivers/content.ts";
import {
  refuseOtherApplication,
  DataNotes,
  migrationNotes,
  migrationNotesFolder,
  noteOwnersOfAside,
  refuseForeignData,
  type Located,
} from "../drivers/data-notes.ts";
import {
  childProcesses,
  claimEpoch,
  epochText,
  markFolder,
  ownThreads,
  readNewestMark,
  refuseOlder,
} from "../drivers/epoch-mark.ts";
import { volumeFolder } from "../drivers/folder.ts";
import { forgetPromotion, notePromotion } from "../drivers/promotion-note.ts";
import type { Runtimes } from "../../workloads/runtime/list.ts";
import type { AttachedDisk, NodeAssignment, Task } from "../../workloads/runtime/runtime.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { VolumeFaults } from "./faults.ts";
import { findOriginals } from "./originals.ts";
import { handOverFiles, ownerText, parseOwner, readOwner, takeOverFiles } from "../../workloads/runtime/owners.ts";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { isMirrored, isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import type { DriverChoice } from "../drivers/list.ts";

type Entry = Assignment["template"]["volumes"][number];

export interface VolumeSources {
  readonly node: string;
  readonly dataDir: string;
  readonly runtimes: Pick<Runtimes, "driver">;
  readonly view: () => View;
  /** Resolves when no copy of the volume is under way. */
  readonly copied?: (id: string) => Promise<void>;
  readonly faults?: VolumeFaults;
}

export async function attachVolumes(sources: VolumeSources, assignment: NodeAssignment): Promise<Task["volumes"]> {
  const attach = assignment.incoming === undefined ? attachWriter : attachIncoming;
  const volumes: Record<string, AttachedDisk> = {};
  for (const entry of assignment.template.volumes)
    volumes[entry.name] = await (isReader(entry) ? attachReader : attach)(sources, assignment, entry);
  return volumes;
}

/** The last attachment of each volume, by the agent's data folder and the volume's id. */
const lastAttachments = new Map<string, Promise<unknown>>();

/** The users of an application's volume start at the same time, and only one may make or mount it. */
function attachWriter(sources: VolumeSources, assignment: Assignment, entry: Entry): Promise<AttachedDisk> {
  const id = volumeIdOf(assignment.workload, assignment.slot, entry);
  if (!hasSeveralUsers(sources, id, entry)) return attachInTurn(sources, assignment, entry);
  const key = volumeFolder(sources.dataDir, id);
  const attach = () => attachInTurn(sources, assignment, entry);
  const attached: Promise<AttachedDisk> = Promise.resolve(lastAttachments.get(key))
    .then(attach, attach)
    .finally(() => lastAttachments.get(key) === attached && lastAttachments.delete(key));
  lastAttachments.set(key, attached);
  return attached;
}

/** The view counts too: a service that has handed its volume to the application names it as its own until it is replaced. */
const hasSeveralUsers = (sources: VolumeSources, id: string, entry: Entry): boolean =>
  entry.ofApplication !== undefined || volumesInView.get(sources.view(), id)?.hasSeveralUsers === true;

export function deleteVolume(sources: VolumeSources, id: string, storage: Storage): Promise<void> {
  const deletion = deleteData(sources, id, storage);
  return sources.faults?.watch("delete", id, deletion) ?? deletion;
}

async function deleteData(sources: VolumeSources, id: string, storage: Storage): Promise<void> {
  const { epoch } = sources.view();
  // Only the node that has a cloud disk deletes on it. A former holder gets the order too.
  const primary = volumesInView.get(sources.view(), id)?.holders?.primary ?? sources.node;
  if (isOnCloudDisk(storage.driver) && primary !== sources.node) return forgetPromotion(sources.dataDir, id);
  const { disks, place, files } = await locateVolume(sources, id, storage);
  // A standalone volume's plain name can be that of something that Aether has not made, or that another tenant has left.
  const { used, tenant = "" } = volumesInView.get(sources.view(), id) ?? {};
  if (isStandalone(id) && used === false && !(await new DataNotes({ place, files }).values("tenant")).includes(tenant)) return;
  // The order may be from a stored view, and another node may have made the volume again since.
  if (isShared(storage.driver)) await refuseOlder(place, epoch, files);
  await sources.copied?.(id);
  await forgetPromotion(sources.dataDir, id);
  await disks.delete(id);
  for (const folder of [markFolder(place), migrationNotesFolder(place, storage)]) await files.remove(folder);
}

/** Deletes a volume only if that migration has made it. */
export async function deleteIncomingVolume(
  sources: VolumeSources,
  id: string,
  storage: Storage,
  migration: string,
): Promise<void> {
  const notes = new DataNotes(await locateVolume(sources, id, storage));
  if ((await notes.values("incoming")).includes(migration)) await deleteVolume(sources, id, storage);
}

/**
 * The cluster forgets a new volume whose placement is refused, so nobody would order its deletion. Data that was there before stays. Call it
 * before the refusal is reported: afterwards another node may use a shared volume of that id.
 */
export async function discardNewVolumes(sources: VolumeSources, assignment: Assignment): Promise<void> {
  for (const entry of assignment.template.volumes) {
    const id = volumeIdOf(assignment.workload, assignment.slot, entry);
    if (isReader(entry) || volumesInView.get(sources.view(), id)?.used === true) continue;
    // Another user may have begun to write to it.
    if (hasSeveralUsers(sources, id, entry)) continue;
    const made = await new DataNotes(await locateVolume(sources, id, entry)).values("made");
    if (made.includes(epochText(writerEpoch(assignment, entry)))) await deleteVolume(sources, id, entry);
  }
}

/** The placement's epoch, or that of a later order to plug the volume in. */
export function writerEpoch(placed: Epoch, entry: VolumeUse): Epoch {
  const { generation, index } = entry.plug !== undefined && compareEpochs(entry.plug, placed) > 0 ? entry.plug : placed;
  return { generation, index };
}

/** `place`: the volume's folder, or where that would be. `files` reaches the epoch mark beside it. */
export async function locateVolume(
  { runtimes, dataDir }: Pick<VolumeSources, "runtimes" | "dataDir">,
  id: string,
  storage: DriverChoice,
) {
  const disks = await runtimes.driver(storage);
  const place = await disks.placeOf?.(id);
  return { disks, place: place ?? volumeFolder(dataDir, id), files: place === undefined ? ownThreads : childProcesses };
}

async function attachInTurn(sources: VolumeSources, assignment: Assignment, entry: Entry): Promise<AttachedDisk> {
  const { workload, slot, template } = assignment;
  const epoch = writerEpoch(assignment, entry);
  const id = volumeIdOf(workload, slot, entry);
  const order = volumesInView.get(sources.view(), id);
  const { disks, place, files } = await locateVolume(sources, id, { ...entry, isLimited: order?.isLimited });
  const { tenant } = assignment;
  const application = assignment.origin?.application ?? "";
  await setEarlierDataAside(sources, id, entry, { tenant: tenant ?? "", application });
  const hasData = await disks.has(id);
  const notes = new DataNotes({ place, files });
  if (order?.used === true && !hasData) throw new Error(missingDataLack(id));
  // After a recovery a placement from before a promotion can come back.
  if (!isPrimaryOn(order?.holders, sources.node))
    throw new Error(`its volume ${entry.name} is on ${order?.holders?.primary} now`);
  // On its own disk a node has the data of a used volume, whatever an older note says: a promotion may have brought it.
  if (hasData && (order?.used !== true || isShared(entry.driver)))
    await refuseForeignData(notes, tenant, (tenant !== null || isStandalone(id)) && order?.used === false);
  // A standalone volume belongs to no application.
  if (hasData && order?.used === false && !isStandalone(id)) await refuseOtherApplication(notes, [application]);
  if (hasData) await passMigration(sources, id, migrationNotes({ place, files }, entry), entry);
  if (hasSeveralUsers(sources, id, entry)) {
    // A user that raised the mark to its own epoch would lock the earlier users out. The order's epoch is no later than that of any user.
    if (!hasData) await claimEpoch(place, { ...epoch, index: Math.min(epoch.index, order?.index ?? 0) }, files);
    await refuseOlder(place, epoch, files);
  } else await claimEpoch(place, epoch, files);
  const note = async (): Promise<void> => {
    if (!hasData) await notes.set("began", "empty");
    if (!hasData) for (const key of ["copy-of", "standby-data", "image-files"] as const) await notes.set(key, null);
    if (!hasData || entry.owner === undefined) await notes.set("owner", null);
    if (!hasData) await notes.set("made", epochText(epoch));
    if (assignment.arrival !== undefined && epoch.index === assignment.index && !isShared(entry.driver)) {
      // A recovery may lose the migration, and the row would then name a node without the data.
      await notePromotion(sources.dataDir, id, epoch);
      await notes.set("incoming", null);
    }
    // A recovery may lose the renewal of an empty volume, too.
    if (!hasData && order?.holders?.promoted != null) await notePromotion(sources.dataDir, id, order.holders.promoted);
    await notes.set("tenant", tenant ?? "");
    await notes.set("application", application);
    if (entry.location !== undefined && !isShared(entry.driver)) await notes.set("node", sources.node);
  };
  // For existing data a failed note is ignored: a volume that an older release made without notes must also start on a full disk.
  await (hasData ? note().catch(() => undefined) : note());
  // An entry may have no size, and a task keeps its template when its volume grows.
  const sizeBytes = order?.isLimited === true ? order.sizeBytes : entry.sizeBytes;
  const attached = await disks.attach(id, sizeBytes, template.kind === "vm" ? "device" : "folder");
  const originals = template.kind === "process" ? await findOriginals(sources.view(), assignment, notes, attached.path) : [];
  const disk = { ...attached, ...(originals.length > 0 && { originals }) };
  if (template.kind === "vm" && assignment.tenant !== null && disk.type === "folder") await refuseLinks(entry.name, disk.path);
  // A container's workers and readers often have another account than the volume's owner, as do the readers of an application's volume.
  const isOpen = !hasData && (template.kind === "container" || entry.ofApplication !== undefined);
  // The agent's data folder is closed to the node's other users. A folder that an operator has made may not be.
  const needsClosing = isOpen && template.kind === "container" && files !== ownThreads;
  const isShielded = !needsClosing || (await closeToOthers(dirname(place)));
  const mode = entry.mode ?? (isOpen && isShielded ? 0o755 : undefined);
  if (mode !== undefined) await runTool("chmod", [mode.toString(8), "--", disk.path]);
  // The writer beside a reader may be a container that runs as `nobody`.
  if (entry.readOnly !== true) await takeOver(assignment, disk.path, notes);
  if (entry.owner !== undefined) return giveTo(entry.owner, disk.path, notes).then(() => ({ ...disk, isOwned: true }));
  // A reader must not take the files from their writers, and nor must one of several writers with different accounts.
  if (entry.ofApplication !== undefined && (entry.readOnly === true || isWritableByAll(entry.mode)))
    return { ...disk, isOwned: true };
  if (template.kind === "vm") return order?.used === true ? { ...disk, isUsed: true } : disk;
  return files === ownThreads ? disk : { ...disk, isOwned: await isOwned(assignment, disk.path) };
}

/**
 * Whether what lies at the volume's place is that of an earlier volume with its id. A node that had left, or was fenced, still has the data of
 * volumes that were removed meanwhile. Every writer of the new volume has an epoch from `madeAt` on, so data with an older mark is not its own.
 */
export async function isEarlierData(order: VolumeOrder | undefined, { place, files }: Located): Promise<boolean> {
  // DRBD makes its copies before any start, so those have no mark.
  if (order?.madeAt === undefined || order.used === true || order.drbd !== undefined) return false;
  return compareEpochs(await readNewestMark(place, files), order.madeAt) < 0;
}

/** A new volume starts empty. */
async function setEarlierDataAside(sources: VolumeSources, id: string, storage: Storage, owner: DataOwner): Promise<void> {
  const { disks, place, files } = await locateVolume(sources, id, storage);
  if (!(await isEarlierData(volumesInView.get(sources.view(), id), { place, files })) || !(await disks.has(id))) return;
  const notes = new DataNotes({ place, files });
  // A standalone volume's plain name can be that of something that Aether has not made.
  if (isStandalone(id) && (await notes.values("tenant")).length === 0) return;
  // Another cluster may be using it. The start is refused instead.
  if (isShared(storage.driver) && (await hasOtherOwner(notes, owner))) return;
  const time = timeText();
  await disks.setAside(id, time);
  // The notes in the data folder make the node list the data.
  for (const at of new Set([place, volumeFolder(sources.dataDir, id)])) await noteOwnersOfAside(notes, at, time);
  await forgetPromotion(sources.dataDir, id);
  await files.remove(migrationNotesFolder(place, storage));
}

type DataOwner = Readonly<Record<"tenant" | "application", string>>;

async function hasOtherOwner(notes: DataNotes, owner: DataOwner): Promise<boolean> {
  for (const key of ["tenant", "application"] as const)
    if ((await notes.values(key)).some((name) => name !== owner[key])) return true;
  return false;
}

/** Refuses data that a migration has closed, or has not committed. A committed copy is adopted before anything writes to it. */
async function passMigration({ view, dataDir }: VolumeSources, id: string, notes: DataNotes, storage: Storage): Promise<void> {
  const [closings, [filling]] = await Promise.all([notes.values("closed"), notes.values("filling")]);
  const order = volumesInView.get(view(), id);
  const closed = closings.find(
    (each) => volumeMigrationsInView.get(view(), each)?.phase !== "aborted" && !order?.reopened?.includes(each),
  );
  if (closed !== undefined)
    throw new Error(
      `migration ${closed} has copied the volume away, and this data may be stale; to use it, delete ${notes.fileOf("closed", closed)}`,
    );
  if (filling === undefined) return;
  const commit = volumeMigrationsInView.get(view(), filling)?.commit;
  // Any node may get a shared copy, also when the only one that sees the migration has died before it adopted that.
  const isBound = isShared(storage.driver) && order?.used === true && isSamePlace(order, storage);
  if (!commit && !(isBound && (await notes.values("sealed")).length > 0))
    throw new Error(`this data of the volume is the unfinished copy of migration ${filling}; delete it`);
  if (commit && !isShared(storage.driver)) await notePromotion(dataDir, id, commit.epoch);
  await notes.set("filling", null);
}

/** For a machine that still runs on another node, so it claims no epoch. A local volume is made new, and never replaces data. */
async function attachIncoming(sources: VolumeSources, assignment: NodeAssignment, entry: Entry): Promise<AttachedDisk> {
  const { workload, slot, tenant, incoming: { migration } = { migration: "" } } = assignment;
  const id = volumeIdOf(workload, slot, entry);
  const { disks, place, files } = await locateVolume(sources, id, entry);
  const hasData = await disks.has(id);
  const notes = new DataNotes({ place, files });
  if (isShared(entry.driver)) {
    if (!hasData) throw new Error(missingDataLack(id));
    await refuseForeignData(notes, tenant, false);
  } else if (isMirrored(entry.driver)) {
    // Its copy is here already, and the driver waits until the order lets it be a second primary.
    if (!hasData || volumesInView.get(sources.view(), id)?.drbd === undefined)
      throw new Error(`the node has no copy of the volume ${entry.name}`);
  } else {
    if (hasData && !(await notes.values("incoming")).includes(migration))
      throw new Error(`the node has other data of the volume ${entry.name}; delete that there, or choose another node`);
    await notes.set("incoming", migration);
    await notes.set("tenant", tenant ?? "");
    if (entry.location !== undefined) await notes.set("node", sources.node);
  }
  const disk = await disks.attach(id, entry.sizeBytes, "device");
  if (tenant !== null && disk.type === "folder") await refuseLinks(entry.name, disk.path);
  return disk;
}

/** It claims no epoch, and changes nothing. */
async function attachReader(sources: VolumeSources, { workload, slot }: Assignment, entry: Entry): Promise<AttachedDisk> {
  const id = volumeIdOf(workload, slot, entry);
  const disks = await sources.runtimes.driver(entry);
  if (!(await disks.has(id))) throw new Error(missingDataLack(id));
  const disk = await disks.attachReader(id);
  if (disk.type === "device")
    throw new Error(`its volume ${entry.name} is a virtual machine's disk, which only that machine can read`);
  return { ...disk, isOwned: true };
}

/** The volume may have been a container's, and the machine would get the node's file or device that a link names. */
async function refuseLinks(name: string, folder: string): Promise<void> {
  const test = ["-maxdepth", "1", "-name", "disk.*", "!", "-type", "f", "-printf", "x", "-quit"];
  if ((await runTool("find", [`${folder}/`, "-mindepth", "1", ...test], { timeout: 30_000 })) !== "")
    throw new Error(`its volume ${name} has a disk.* that is no plain file; give the machine a volume of another name`);
}

/** False if that failed. A folder that everybody may write to is meant for agents with several accounts, and stays so. */
async function closeToOthers(folder: string): Promise<boolean> {
  const test = ["-maxdepth", "0", "!", "-perm", "-002"];
  return succeeds(runTool("find", [`${folder}/`, ...test, "-exec", "chmod", "o=", "{}", "+"], { timeout: 30_000 }));
}

/**
 * Hands the files over if the workload's file names another owner than at the last start. What the program has done to owners stays. Data that
 * is new to this node has no note, and the user of its top folder counts as its last owner.
 */
async function giveTo(owner: string, folder: string, notes: DataNotes): Promise<void> {
  const { uid = process.getuid?.() ?? 0, gid = process.getgid?.() ?? 0 } = (await resolveAccount(owner)) ?? {};
  const next = { uid, gid };
  const noted = await notes.values("owner");
  // After a crash between two notes, the hand-over is complete.
  if (!noted.includes(ownerText(next))) {
    const previous = noted[0] === undefined ? await readOwner(folder) : parseOwner(noted[0]);
    const isChanged = noted.length > 0 || previous.uid !== uid || (await isEmpty(folder));
    if (isChanged) await handOverFiles(folder, previous, next);
  }
  // A volume must also start on a full disk.
  await notes.set("owner", ownerText(next)).catch(() => undefined);
}

/**
 * Gives a process with a user of its own what its predecessors have written: once for each user and node, and again after a restore. The note
 * comes last, so an agent that is killed meanwhile does it again.
 */
async function takeOver(assignment: Assignment, folder: string, notes: DataNotes): Promise<void> {
  if (assignment.template.kind !== "process") return;
  const account = ownAccountOf(assignment);
  const user = account === undefined ? null : ownerText(account);
  if (account !== undefined && !(await notes.values("user")).includes(ownerText(account))) await takeOverFiles(folder, account);
  // A volume must also start on a full disk.
  await notes.set("user", user).catch(() => undefined);
}

const isEmpty = async (folder: string): Promise<boolean> =>
  (await runTool("find", [`${folder}/`, "-maxdepth", "0", "-empty"], { timeout: 30_000 }).catch(() => "")) !== "";

/** Whether the folder's owner can stay as it is. The runtime would check that itself, but in the agent's process, where this storage could hang. */
async function isOwned(assignment: Assignment, folder: string): Promise<boolean> {
  const { template } = assignment;
  if (template.kind === "container") return !(await isEmpty(folder));
  const account = ownAccountOf(assignment) ?? (await resolveAccount(template.user));
  return account === undefined || (await readOwner(folder)).uid === account.uid;
}
