/** What the vendors' `Disks` have in common: the checks of a request, the reading before each change, and one change at a time on a machine. */
import { makeUnsafe as makeSemaphore, type Semaphore } from "effect/Semaphore";
import type { Effect } from "effect/Effect";
import type { Clock } from "./clock.ts";
import type { Disks, DiskSpec, VendorDisk } from "./disks.ts";
import { absentAsNull, asEffect, type CloudFailure, type Without } from "./failure.ts";
import { carries, labelFault } from "./labels.ts";
import type { CloudError, InstanceId, Labels } from "./provider.ts";

export interface DiskParts {
  readonly clock: Clock;
  /** How long the vendor's reads may lag behind its writes. */
  readonly times: { readonly consistencyMs: number };
}

/** What each vendor implements. A `disk` has just been read. */
export interface DiskCalls<Disk extends VendorDisk = VendorDisk> extends Pick<Disks, "roundUp" | "lateDetachMs"> {
  /** Makes a failure in the provider's name. */
  readonly fault: (error: Without<"provider">) => CloudFailure;
  readonly mostGiB: number;
  /** The size is within the limits. A disk that had the name already is answered as it is: its labels are checked afterwards. */
  ensure(spec: DiskSpec, signal: AbortSignal): Promise<Disk>;
  /** Throws NotFound. */
  read(ref: string, signal: AbortSignal): Promise<Disk>;
  list(selector: Labels, signal: AbortSignal): Promise<readonly Disk[]>;
  /** The disk is on no machine, or on this one. */
  attach(disk: Disk, machine: InstanceId, signal: AbortSignal): Promise<readonly string[]>;
  /** The disk may be on any machine or on none: a vendor whose reads lag must not believe `disk.machine`. */
  detach(disk: Disk, machine: InstanceId, signal: AbortSignal): Promise<void>;
  /** The disk is smaller. */
  grow(disk: Disk, sizeGiB: number, signal: AbortSignal): Promise<void>;
  /** `labels` are only those that change. */
  relabel(disk: Disk, labels: Labels, signal: AbortSignal): Promise<void>;
  /** The disk is on no machine. */
  remove(disk: Disk, signal: AbortSignal): Promise<void>;
}

const nameGrammar = /^[a-z0-9]([a-z0-9-]{0,53}[a-z0-9])?$/;

export function vendorDisks<Disk extends VendorDisk>({ clock, times }: DiskParts, calls: DiskCalls<Disk>): Disks {
  const { fault, roundUp, mostGiB, lateDetachMs } = calls;
  const refuse = (op: string, message: string | null): void => {
    if (message !== null) throw fault({ _tag: "Invalid", op, message });
  };
  const sizeFault = (sizeGiB: number): string | null =>
    Number.isInteger(sizeGiB) && sizeGiB > 0 && sizeGiB <= mostGiB ? null : `a disk has 1 to ${mostGiB} GiB here, not ${sizeGiB}`;
  // Callers take NotFound for the loss of the data, so a read that may lag is not believed alone.
  const read = async (ref: string, signal: AbortSignal): Promise<Disk> => {
    const disk = await calls.read(ref, signal).catch(absentAsNull);
    if (disk !== null) return disk;
    await clock.sleep(times.consistencyMs, signal);
    return calls.read(ref, signal);
  };
  const onMachine = oneAtATime();
  return {
    roundUp,
    lateDetachMs,
    ensure: (spec) =>
      asEffect(async (signal) => {
        const op = `create disk ${spec.name}`;
        refuse(op, nameGrammar.test(spec.name) ? null : `the name must match ${nameGrammar.source}`);
        refuse(op, labelFault(spec.labels) ?? sizeFault(spec.sizeGiB));
        const disk = await calls.ensure(spec, signal);
        if (carries(disk.labels, spec.labels)) return withoutExtras(disk);
        throw fault({ _tag: "Conflict", kind: "exists", op, message: `a disk with other labels has the name ${spec.name}` });
      }),
    get: (ref) => asEffect(async (signal) => withoutExtras(await read(ref, signal))),
    list: (selector) =>
      asEffect(async (signal) => {
        refuse("list disks", labelFault(selector));
        const disks = await calls.list(selector, signal);
        return disks.map(withoutExtras).toSorted((a, b) => (a.name < b.name ? -1 : 1));
      }),
    attach: (ref, machine) =>
      onMachine(machine, async (signal) => {
        const disk = await read(ref, signal);
        if (disk.machine === null || disk.machine === machine) return calls.attach(disk, machine, signal);
        const message = `${disk.name} is attached to the machine ${disk.machine}`;
        throw fault({ _tag: "Conflict", kind: "exists", op: `attach disk ${disk.name}`, message });
      }),
    detach: (ref, machine) =>
      onMachine(machine, async (signal) => {
        const disk = await read(ref, signal).catch(absentAsNull);
        if (disk !== null) await calls.detach(disk, machine, signal);
      }),
    grow: (ref, sizeGiB) =>
      asEffect(async (signal) => {
        refuse(`grow disk ${ref}`, sizeFault(sizeGiB));
        const disk = await read(ref, signal);
        if (disk.sizeGiB < sizeGiB) await calls.grow(disk, sizeGiB, signal);
      }),
    relabel: (ref, labels) =>
      asEffect(async (signal) => {
        refuse(`label disk ${ref}`, labelFault(labels));
        await calls.relabel(await read(ref, signal), labels, signal);
      }),
    delete: (ref) =>
      asEffect(async (signal) => {
        const disk = await read(ref, signal).catch(absentAsNull);
        if (disk === null) return "absent";
        if (disk.machine !== null) {
          const message = `${disk.name} is attached to the machine ${disk.machine}`;
          throw fault({ _tag: "Conflict", kind: "busy", op: `delete disk ${disk.name}`, message });
        }
        await calls.remove(disk, signal).catch(absentAsNull);
        return "deleted";
      }),
  };
}

/** Two changes of one machine's disks would choose the same free slot, or find the machine locked. */
function oneAtATime() {
  const turns = new Map<InstanceId, Semaphore>();
  return <A>(machine: InstanceId, change: (signal: AbortSignal) => Promise<A>): Effect<A, CloudError> => {
    const turn = turns.getOrInsertComputed(machine, () => makeSemaphore(1));
    return turn.withPermits(1)(asEffect(change));
  };
}

const withoutExtras = ({ ref, name, zone, sizeGiB, kind, labels, machine }: VendorDisk): VendorDisk => ({
  ref,
  name,
  zone,
  sizeGiB,
  kind,
  labels,
  machine,
});
