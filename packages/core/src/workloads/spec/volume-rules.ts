/** What a spec's volumes must keep to. */
import { firmwarePath } from "./firmware.ts";
import { isReader, isShared, withStorage, type Storage } from "./storage.ts";
import { isPortable } from "./lease.ts";
import type { SpecFault } from "./rules.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

type Entry = Template["volumes"][number];
/** The field, what is wrong, and what to do. */
type Fault = readonly [field: string | null, message: string, hint: string];

const folderPath = /^(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/;
const nfsExport = /^(?:[A-Za-z0-9][\w.-]*|\[[\dA-Fa-f:.]+\]):\//;
/** They would make mount(8) do something else, or let it return before the share is there. */
const foreignOption = /(?:^|,)(r?bind|move|remount|loop|bg|ro|suid|dev|helper|[Xx]-[^,=]*)(?:[,=]|$)/;

/** A feature of level 4: older members and agents must not meet it. */
export const hasLevel4Volumes = ({ volumes }: Pick<Template, "volumes">): boolean =>
  volumes.some(
    ({ driver, replication, location, from, owner, mode, readOnly }) =>
      driver === "qcow2" ||
      (driver === "zfs" && replication !== undefined) ||
      (location ?? from ?? owner ?? mode ?? readOnly) !== undefined,
  );

export function* volumeFaults(spec: WorkloadSpec): Iterable<SpecFault> {
  const { type, template } = spec;
  for (const [at, volume] of template.volumes.entries()) {
    const path = ["template", "volumes", at];
    if (isPortable(volume)) {
      const what = isShared(volume.driver) ? "a shared volume" : "a replicated volume";
      if (type === "daemon" || template.stay === true)
        yield { path, message: `${what} is for a workload that can move`, hint: "use a plain volume" };
      else if (!template.singleton)
        yield { path: ["template", "singleton"], message: `${what} must have one writer`, hint: "write singleton = true" };
    }
    for (const faults of [storageFaults, accessFaults, replicationFaults, drbdFaults, standaloneFaults])
      for (const [field, message, hint] of faults(volume, spec))
        yield { path: field === null ? path : [...path, field], message, hint };
  }
}

/** What the spec lacks for a volume that a migration puts on shared storage, or null. */
export function whyNotShared({ type, template }: WorkloadSpec): string | null {
  if (type === "daemon" || template.stay === true) return "its workload cannot move, as a daemon or by stay = true";
  return template.singleton ? null : "its workload needs singleton = true, so that it has one writer";
}

function* storageFaults(volume: Entry, { template }: WorkloadSpec): Iterable<Fault> {
  if (volume.driver === "qcow2" && template.vm?.engine !== "qemu")
    yield ["driver", "only a virtual machine under QEMU can use qcow2", "leave the driver out"];
  yield* locationFaults(volume);
}

export function* locationFaults({ driver, location, options }: Storage): Iterable<Fault> {
  if (driver === "nfs") {
    if (!nfsExport.test(location ?? ""))
      yield [location === undefined ? null : "location", "an NFS volume needs its export", 'write location = "SERVER:/EXPORT"'];
    const [, option] = foreignOption.exec(options ?? "") ?? [];
    if (option !== undefined) yield ["options", `an NFS volume cannot have the option ${option}`, "leave it out"];
    return;
  }
  if (options !== undefined) yield ["options", "only an NFS volume has options", 'leave them out, or write driver = "nfs"'];
  if (location === undefined) return;
  if (driver !== "folder" && driver !== "qcow2")
    yield ["location", `the agent's settings say where ${driver} volumes are`, "leave the location out"];
  else if (!folderPath.test(location))
    yield ["location", "the location is no absolute path", 'name a folder of the node, or write driver = "nfs"'];
}

function* accessFaults(volume: Entry, { template }: WorkloadSpec): Iterable<Fault> {
  const given = (["owner", "mode"] as const).find((field) => volume[field] !== undefined);
  if (template.kind === "vm" && (given !== undefined || volume.readOnly === true))
    yield [given ?? null, "a machine gets a disk, which has no owner, mode or access", "set them inside the machine"];
  if (isReader(volume)) {
    if (given !== undefined || volume.replication !== undefined)
      yield [given ?? null, "owner, mode and replication are up to the volume's writer", "leave them out here"];
    return;
  }
  if (volume.from?.includes(".") === true)
    yield ["from", "only a reader can name a slot", 'leave the slot out, or write access = "read-only"'];
}

function* replicationFaults({ driver, replication }: Entry, { template }: WorkloadSpec): Iterable<Fault> {
  if (replication === undefined) return;
  if (isShared(driver)) yield ["driver", "a volume on shared storage cannot be replicated", "leave the driver out"];
  if (driver === "lvm" && template.vm?.engine !== "qemu")
    yield ["driver", "of LVM volumes, only the disk of a machine under QEMU can be replicated", "use a folder or ZFS"];
  if (template.volumes.length > 1)
    yield [null, "a replicated volume must be the workload's only one", "use folders in one volume, which are copied together"];
  if ((replication.maxLossMs ?? Infinity) <= replication.everyMs)
    yield [null, "max_loss is not above the time between two copies", "allow for replicate_every, a copy and a fence"];
}

/** Two volumes could be current on different nodes, and the instance could then start on neither. */
function* drbdFaults(entry: Entry, { template }: WorkloadSpec): Iterable<Fault> {
  if (entry.driver !== "drbd" || isReader(entry)) return;
  if (template.volumes.some((other) => other !== entry && !isShared(other.driver)))
    yield [null, "a DRBD volume must be the workload's only one, besides shared ones", "use folders or partitions in one volume"];
  if (entry.replication !== undefined)
    yield ["driver", "a DRBD volume is copied at each write", "leave replicate_every out; see: aether site replicate --help"];
  if (entry.volume !== undefined)
    yield ["volume", "a standalone volume cannot be on DRBD", "leave it out: the instance gets its own"];
}

/** The same for a volume that a migration puts on DRBD. */
export function whyNotDrbd(spec: WorkloadSpec, entry: Entry): string | null {
  const moved = withStorage(entry, { driver: "drbd" });
  const volumes = spec.template.volumes.map((each) => (each.name === entry.name ? moved : each));
  const [fault] = drbdFaults(moved, { ...spec, template: { ...spec.template, volumes } });
  return fault?.[1] ?? whyNotShared(spec);
}

function* standaloneFaults(entry: Entry, { type, replicas, template }: WorkloadSpec): Iterable<Fault> {
  if (entry.volume === undefined) return;
  if (type === "daemon" || replicas > 1)
    yield ["volume", "only a workload with one instance can name a standalone volume", "leave it out: each gets its own"];
  if (entry.from !== undefined) yield ["from", "a standalone volume has its own name", "leave out from or volume"];
  if (entry.replication !== undefined)
    yield ["volume", "a standalone volume cannot be replicated", "leave it out: the instance gets its own"];
  // That further volume would be deleted with the workload, and the disk may not boot without it.
  if (entry.path === "/" && template.volumes.some(({ path }) => path === firmwarePath))
    yield ["driver", "on this driver a standalone root disk cannot hold UEFI's variables and the TPM", "use the driver folder"];
  if (template.volumes.find(({ volume }) => volume === entry.volume) !== entry)
    yield ["volume", `the volume ${entry.volume} is named twice`, "remove one entry"];
}
