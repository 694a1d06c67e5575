/**
 * Decides whether the volumes of a spec can work. Every rule is asked of every volume, and no fault hides another unless a comment says so.
 * For each volume the order is: whether the workload may move with it, its storage, access, replication, DRBD, and a standalone volume.
 *
 * Words of this file:
 * - A shared volume has the driver `shared` or `nfs`, so every node reaches it.
 * - A reader is an entry with both `from` and read-only access. It opens the volume of another workload, which is its writer.
 * - A standalone volume was made by `aether volume create`, and an entry names it by `volume`.
 *
 * Agents load this file, so it imports nothing of Effect.
 */
import { firmwarePath } from "./firmware.ts";
import { isPortable } from "./lease.ts";
import type { SpecFault } from "./fault.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { isReader, isShared, machineDisksMax, plainVolumesMax, withStorage, type Storage } from "./storage.ts";
import { abilitiesOf, isExport, isImage, isInNodeFolder, isMirrored, isPlainFolder, isPooled, isOnCloudDisk } from "./drivers.ts";

type Entry = Template["volumes"][number];
/** `path` starts at the entry. */
type EntryFault = readonly [path: readonly string[], message: string, hint: string];

const wholeEntry: readonly string[] = [];
const entryRules = [
  storageFaults,
  accessFaults,
  fillingFaults,
  replicationFaults,
  diskSetFaults,
  drbdFaults,
  cloudDiskFaults,
  standaloneFaults,
  applicationVolumeFaults,
];

/** An absolute path without `.`, `..` or a slash at its end. */
const folderPath = /^(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/;
/** SERVER:/…, where the server may be an IPv6 address in brackets. */
const nfsExport = /^(?:[A-Za-z0-9][\w.-]*|\[[\dA-Fa-f:.]+\]):\//;
/** These options would make mount(8) do something else, or let it return before the share is there. */
const refusedMountOption = /(?:^|,)(r?bind|move|remount|loop|bg|ro|suid|dev|helper|[Xx]-[^,=]*)(?:[,=]|$)/;

export function* volumeFaults(spec: WorkloadSpec): Iterable<SpecFault> {
  yield* countFaults(spec.template);
  for (const [index, entry] of spec.template.volumes.entries()) {
    const entryPath = ["template", "volumes", index];
    yield* portabilityFaults(entry, entryPath, spec);
    for (const rule of entryRules) {
      for (const [path, message, hint] of rule(entry, spec)) yield { path: [...entryPath, ...path], message, hint };
    }
  }
}

function* countFaults(template: Template): Iterable<SpecFault> {
  const { kind, vm, volumes, mounts } = template;
  if (kind === "container" || template.volumes.length <= plainVolumesMax) return;
  const disks = volumes.filter(({ path }) => path !== firmwarePath).length;
  if (vm?.engine !== "qemu" || vm.machine !== "q35")
    yield {
      path: ["template", "volumes", plainVolumesMax],
      message: `only a container, or a q35 machine under QEMU, has more than ${plainVolumesMax} volumes`,
      hint: "put several folders into one volume",
    };
  else if (disks > machineDisksMax)
    yield {
      path: ["template", "volumes", machineDisksMax],
      message: `a machine has at most ${machineDisksMax} volumes`,
      hint: "attach further ones; see: aether volume attach --help",
    };
  // Each virtio disk and each mount takes a slot of the PCI bus.
  else if (vm.diskBus === undefined && disks + mounts.length > machineDisksMax)
    yield {
      path: ["template", "mounts"],
      message: `virtio disks and mounts are at most ${machineDisksMax} together`,
      hint: 'write disk_bus = "scsi"',
    };
}

/** A volume that lets its instance go on at another node needs a workload that can move, and that never runs twice at a time. */
function* portabilityFaults(entry: Entry, entryPath: SpecFault["path"], spec: WorkloadSpec): Iterable<SpecFault> {
  // A volume is portable if it is shared, replicated or on DRBD. A reader's entry never is, because a reader writes nothing.
  if (!isPortable(entry)) return;
  const subject = isShared(entry.driver) ? "a shared volume" : "a replicated volume";
  // A workload that cannot move is not also told to become a singleton.
  if (!canMove(spec))
    yield { path: entryPath, message: `${subject} is for a workload that can move`, hint: "use a plain volume" };
  else if (!spec.template.singleton)
    yield { path: ["template", "singleton"], message: `${subject} must have one writer`, hint: "write singleton = true" };
}

const canMove = ({ type, template }: WorkloadSpec): boolean => type !== "daemon" && template.stay !== true;
const runsUnderQemu = ({ template }: WorkloadSpec): boolean => template.vm?.engine === "qemu";
/** With `failover`, the folders of a process or container are copied at one moment. */
const isFolderSet = ({ template: { failoverMs, kind, volumes } }: WorkloadSpec): boolean =>
  failoverMs !== undefined && kind !== "vm" && volumes.every((entry) => isPlainFolder(entry.driver) && !isReader(entry));

function* storageFaults(entry: Entry, spec: WorkloadSpec): Iterable<EntryFault> {
  if (isImage(entry.driver) && !runsUnderQemu(spec))
    yield [["driver"], "only a virtual machine under QEMU can use qcow2", "leave the driver out"];
  const needsSize = spec.template.kind === "vm" || abilitiesOf(entry.driver).form !== "folder";
  if (needsSize && entry.sizeBytes === 0 && !isReader(entry))
    yield [wholeEntry, "only a folder of a process or container can be without a size", 'add size = "10GiB"'];
  yield* locationFaults(entry);
}

/** NFS needs a location and may have options. `folder` and `qcow2` may have a location. Other drivers take neither. */
export function* locationFaults(storage: Storage): Iterable<EntryFault> {
  const { driver, location, options } = storage;
  if (isExport(driver)) return yield* nfsFaults(storage);
  if (options !== undefined) yield [["options"], "only an NFS volume has options", 'leave them out, or write driver = "nfs"'];
  if (location === undefined) return;
  if (isOnCloudDisk(driver)) yield [["location"], "the cluster chooses a volume's cloud disk", "leave the location out"];
  else if (!isInNodeFolder(driver))
    yield [["location"], `the agent's settings say where ${driver} volumes are`, "leave the location out"];
  else if (!folderPath.test(location))
    yield [["location"], "the location is no absolute path", 'name a folder of the node, or write driver = "nfs"'];
}

/** Only the first refused option is named. */
function* nfsFaults({ location, options = "" }: Storage): Iterable<EntryFault> {
  if (location === undefined || !nfsExport.test(location)) {
    const path = location === undefined ? wholeEntry : ["location"];
    yield [path, "an NFS volume needs its export", 'write location = "SERVER:/EXPORT"'];
  }
  const refusedOption = refusedMountOption.exec(options)?.[1];
  if (refusedOption !== undefined) yield [["options"], `an NFS volume cannot have the option ${refusedOption}`, "leave it out"];
}

function* accessFaults(entry: Entry, { template }: WorkloadSpec): Iterable<EntryFault> {
  const ownershipField = (["owner", "mode"] as const).find((field) => entry[field] !== undefined);
  const setsOwnership = ownershipField !== undefined;
  const path = setsOwnership ? [ownershipField] : wholeEntry;
  if (template.kind === "vm" && (setsOwnership || entry.readOnly === true))
    yield [path, "a machine gets a disk, which has no owner, mode or access", "set them inside the machine"];
  if (isReader(entry) && (setsOwnership || entry.replication !== undefined))
    yield [path, "owner, mode and replication are up to the volume's writer", "leave them out here"];
  // `from` is NAME or NAME.SLOT. With a slot, all instances would open the volume of that one slot.
  const namesSlot = entry.from?.includes(".") === true;
  if (namesSlot && !isReader(entry))
    yield [["from"], "only a reader can name a slot", 'leave the slot out, or write access = "read-only"'];
}

function* fillingFaults(entry: Entry, { template }: WorkloadSpec): Iterable<EntryFault> {
  const [field, second] = (["fill", "seed"] as const).filter((each) => entry[each] !== undefined);
  if (field === undefined) return;
  if (template.kind !== "container") yield [[field], `only a container's volume has ${field}`, "leave it out"];
  else if (second !== undefined) yield [[second], "a volume is filled from the image or from a seed", "keep one of the two"];
  else if (isReader(entry)) yield [[field], "only the volume's writer fills it", "leave it out here"];
  else if (field === "fill" && entry.path === "") yield [[field], "without a path the image has no files for it", "add a path"];
}

function* replicationFaults({ driver, replication }: Entry, spec: WorkloadSpec): Iterable<EntryFault> {
  if (replication === undefined) return;
  if (isShared(driver)) yield [["driver"], "a volume on shared storage cannot be replicated", "leave the driver out"];
  if (isPooled(driver) && abilitiesOf(driver).replicatesBy === "qemu" && !runsUnderQemu(spec))
    yield [["driver"], "of LVM volumes, only the disk of a machine under QEMU can be replicated", "use a folder or ZFS"];
  // Any further entry counts, also a shared volume or a reader's.
  if (spec.template.volumes.length > 1 && !runsUnderQemu(spec) && !isFolderSet(spec)) {
    // The file may name no replica at all, so the hint says where it comes from.
    const hint =
      spec.template.failoverMs === undefined
        ? "use folders in one volume, which are copied together"
        : "failover takes several volumes only if all are folders and none is another workload's; or give this service failover = false";
    yield [wholeEntry, "a replicated volume must be the workload's only one", hint];
  }
  const { maxLossMs, everyMs } = replication;
  if (maxLossMs !== undefined && maxLossMs <= everyMs && spec.template.failoverMs !== 0)
    yield [wholeEntry, "max_loss is not above the time between two copies", "allow for replicate_every, a copy and a fence"];
}

/** The volumes of a set are copied at one moment, so all of them must be replicated in the same way, and a machine's by QEMU. */
function* diskSetFaults(entry: Entry, spec: WorkloadSpec): Iterable<EntryFault> {
  const { volumes } = spec.template;
  const first = volumes.find(({ replication }) => replication !== undefined);
  const isSet = runsUnderQemu(spec) ? entry.path !== firmwarePath : isFolderSet(spec);
  if (first === undefined || volumes.length === 1 || !isSet) return;
  const subject = runsUnderQemu(spec) ? "a machine's disks" : "an instance's volumes";
  const { everyMs, maxLossMs } = entry.replication ?? {};
  if (everyMs !== first.replication?.everyMs || maxLossMs !== first.replication?.maxLossMs)
    yield [wholeEntry, `${subject} are replicated together`, `give it the replicate_every and max_loss of ${first.name}`];
  else if (abilitiesOf(entry.driver).replicatesBy === "snapshots")
    yield [["driver"], "ZFS replicates only a machine with one disk", 'write driver = "qcow2"'];
}

/** These rules bind only the writer of a DRBD volume. */
function* drbdFaults(entry: Entry, { template }: WorkloadSpec): Iterable<EntryFault> {
  if (!isMirrored(entry.driver) || isReader(entry)) return;
  // Two volumes could be current on different nodes, and the instance could then start on neither. A shared one is current everywhere.
  if (template.volumes.some((other) => other !== entry && !isShared(other.driver))) {
    const hint = "use folders or partitions in one volume";
    yield [wholeEntry, "a DRBD volume must be the workload's only one, besides shared ones", hint];
  }
  if (entry.replication !== undefined)
    yield [["driver"], "a DRBD volume is copied at each write", "leave replicate_every out; see: aether site replicate --help"];
  if (entry.volume !== undefined)
    yield [["volume"], "a standalone volume cannot be on DRBD", "leave it out: the instance gets its own"];
}

function* cloudDiskFaults(entry: Entry, { type }: WorkloadSpec): Iterable<EntryFault> {
  if (!isOnCloudDisk(entry.driver)) return;
  if (entry.isLocal === true) yield [["driver"], "a volume on a cloud disk is not local", "leave out driver or local"];
  if (entry.replication !== undefined)
    yield [
      ["driver"],
      "a cloud disk moves with its instance, and has no replica",
      "leave out the driver, or replication and failover",
    ];
  if (type === "daemon") yield [["driver"], "a daemon's instance never leaves its node", "leave the driver out"];
}

function* standaloneFaults(entry: Entry, { type, replicas, template }: WorkloadSpec): Iterable<EntryFault> {
  if (entry.volume === undefined) return;
  if (type === "daemon" || replicas > 1)
    yield [["volume"], "only a workload with one instance can name a standalone volume", "leave it out: each gets its own"];
  if (entry.from !== undefined) yield [["from"], "a standalone volume has its own name", "leave out from or volume"];
  if (entry.replication !== undefined)
    yield [["volume"], "a standalone volume cannot be replicated", "leave it out: the instance gets its own"];
  // A machine has a further volume for the state of its UEFI or TPM if its root disk's driver cannot hold files. That volume would be
  // deleted with the workload, and the standalone disk may not boot without it.
  const hasFirmwareVolume = template.volumes.some(({ path }) => path === firmwarePath);
  if (entry.path === "/" && hasFirmwareVolume)
    yield [["driver"], "on this driver a standalone root disk cannot hold UEFI's variables and the TPM", "use the driver folder"];
  const firstToNameIt = template.volumes.find(({ volume }) => volume === entry.volume);
  if (firstToNameIt !== entry) yield [["volume"], `the volume ${entry.volume} is named twice`, "remove one entry"];
}

/** Several instances can share only a file system that their node has mounted. */
export function* applicationVolumeFaults(entry: Entry, { template }: WorkloadSpec): Iterable<EntryFault> {
  if (entry.ofApplication === undefined) return;
  if (template.kind === "vm")
    yield [wholeEntry, "a machine gets a disk, which a second user would corrupt", "declare it in the machine's own volumes"];
  if (isMirrored(entry.driver))
    yield [
      ["driver"],
      "a DRBD volume follows one instance, so it cannot be the application's",
      "use replicate_every, or shared storage",
    ];
  if ((entry.from ?? entry.volume) !== undefined)
    yield [wholeEntry, "a volume of the application has its own name", "leave out from and volume"];
}

// Questions that the scheduler and volume migrations ask

/** Why the spec could not keep a volume that a migration puts on shared storage. Null if it could. */
export function whyNotShared(spec: WorkloadSpec): string | null {
  if (!canMove(spec)) return "its workload cannot move, as a daemon or by stay = true";
  return spec.template.singleton ? null : "its workload needs singleton = true, so that it has one writer";
}

/** The same for DRBD: the first fault that the entry would have under the rules of DRBD, or else the answer for shared storage. */
export function whyNotDrbd(spec: WorkloadSpec, entry: Entry): string | null {
  // `withStorage` also drops the entry's location and options.
  const moved = withStorage(entry, { driver: "drbd" });
  if (entry.ofApplication !== undefined) return "DRBD follows one instance, and this volume is the application's";
  const volumes = spec.template.volumes.map((other) => (other.name === entry.name ? moved : other));
  const [firstFault] = drbdFaults(moved, { ...spec, template: { ...spec.template, volumes } });
  if (firstFault === undefined) return whyNotShared(spec);
  const [, message] = firstFault;
  return message;
}
