/** The fake's data disks: zones, LUNs, limits of attachments and of growth, and the failures that Azure's users report. */
import type { DiskFailure } from "../disk-conformance.ts";
import { byId, isBelow, pageOf, Refused, type Call, type Reply } from "./answers.ts";
import { sizes } from "./catalog.ts";
import type { FakeMachine, FakeMachines, MachinesOptions } from "./fake-machines.ts";

export type AzureDiskFailure =
  | DiskFailure
  /** The next new disk stays in the state Failed. */
  | "failed-creation"
  /** The next attach fails, and the machine goes on listing the disk. */
  | "failed-attachment"
  /** The next detach without force fails. */
  | "failed-detach";

export interface FakeDataDisk {
  readonly id: string;
  readonly name: string;
  readonly zone: string;
  readonly sku: string;
  /** Reads do not show it before. */
  readonly shownAt: number;
  provisioning: "Succeeded" | "Failed";
  sizeGiB: number;
  tags: Readonly<Record<string, string>>;
  lastAttachedAt: number | null;
}

export interface FakeAttachment {
  readonly disk: FakeDataDisk;
  readonly lun: number;
  readonly caching: string;
  deleteOption: string;
  readonly state: "succeeded" | "updating" | "failed";
}

interface DiskBody {
  readonly zones?: readonly string[];
  readonly tags?: FakeDataDisk["tags"];
  readonly sku?: { readonly name: string };
  readonly properties?: { readonly diskSizeGB?: number };
}

interface ChangeBody {
  readonly dataDisksToAttach?: readonly { diskId: string; lun?: number; caching?: string; deleteOption?: string }[];
  readonly dataDisksToDetach?: readonly { diskId: string; detachOption?: string }[];
}

const lateDeviceMs = 3_000;
const readLagMs = 8_000;
const neverMs = 1e10;

export class FakeDisks {
  /** By their names in lower case. */
  readonly all = new Map<string, FakeDataDisk>();
  readonly #options: MachinesOptions;
  readonly #compute: FakeMachines;
  #due: readonly AzureDiskFailure[] = [];

  constructor(options: MachinesOptions, compute: FakeMachines) {
    this.#options = options;
    this.#compute = compute;
    compute.onDelete = (machine, takesAllDisks) => this.#release(machine, takesAllDisks);
  }

  cause(failure: AzureDiskFailure): void {
    const comesTwice = failure === "locked-machine" || failure === "throttling";
    this.#due = [...this.#due, failure, ...(comesTwice ? [failure] : [])];
  }

  names(): readonly string[] {
    return [...this.all.keys()].toSorted();
  }

  /** Calls at `…/Microsoft.Compute/disks` and below. Boot disks are there too. */
  handle(call: Call, name: string): Reply {
    if (name === "") return this.#list(call);
    const disk = this.all.get(name.toLowerCase());
    if (call.method === "GET") {
      const isShown = disk !== undefined && disk.shownAt <= this.#options.now();
      return isShown ? { status: 200, body: this.#json(disk) } : this.#compute.part(call, this.#compute.disks, name);
    }
    this.#throttle();
    if (call.method === "PUT" && disk === undefined) return this.#create(call, name);
    if (disk === undefined) return call.method === "DELETE" ? { status: 204 } : this.#compute.part(call, new Map(), name);
    if (call.method !== "DELETE") return this.#update(call, disk);
    if (this.#userOf(disk) !== undefined) throw new Refused(409, "OperationNotAllowed", `Disk ${name} is attached to a VM.`);
    this.destroy(disk);
    return { status: 202, headers: this.#compute.begin(call, this.#options.powerMs) };
  }

  /** `attachDetachDataDisks`, for one disk. */
  change(call: Call, machine: FakeMachine): Reply {
    const { now, powerMs } = this.#options;
    this.#throttle();
    if (machine.provisioning === "Deleting") throw new Refused(409, "OperationNotAllowed", "The VM is marked for deletion.");
    if (now() < machine.busyUntil || this.#isDue("locked-machine"))
      throw new Refused(409, "AnotherOperationInProgress", "Another operation on this machine is in progress.");
    const { dataDisksToAttach: [attached] = [], dataDisksToDetach: [detached] = [] } = call.body as ChangeBody;
    const state = attached === undefined ? this.#detach(machine, detached) : this.#attach(machine, attached);
    machine.provisioning = "Updating";
    if (state === "updating") return { status: 202, body: {}, headers: this.#compute.begin(call, neverMs) };
    machine.busyUntil = now() + powerMs;
    machine.next = [{ at: machine.busyUntil, provisioning: state === "failed" ? "Failed" : "Succeeded" }];
    const error = state === "failed" ? { code: "InternalDiskManagementError", message: "An internal error occurred." } : null;
    return { status: 202, body: {}, headers: this.#compute.begin(call, powerMs, error) };
  }

  destroy(disk: FakeDataDisk): void {
    this.all.delete(disk.name.toLowerCase());
    this.#options.machines.devices?.destroy(disk.name);
  }

  #attach(machine: FakeMachine, asked: NonNullable<ChangeBody["dataDisksToAttach"]>[number]): FakeAttachment["state"] {
    const { diskId, caching = "None", deleteOption = "Detach" } = asked;
    const disk = this.all.get(diskId.split("/").at(-1)?.toLowerCase() ?? "");
    if (disk === undefined) throw new Refused(404, "NotFound", `Disk ${diskId} is not found.`);
    const { vmSize } = (machine.request["properties"] as { hardwareProfile: { vmSize: string } }).hardwareProfile;
    const { disksMax = 0, controllers } = sizes[vmSize] ?? {};
    const luns = machine.dataDisks.map(({ lun }) => lun);
    const lun = asked.lun ?? [...luns.keys(), luns.length].find((one) => !luns.includes(one)) ?? 0;
    if (disk.zone !== machine.zone) throw new Refused(400, "BadRequest", `Disk ${disk.name} is not in the zone of the VM.`);
    if (luns.includes(lun)) throw new Refused(400, "InvalidParameter", `A disk at LUN ${lun} already exists.`);
    if (this.#userOf(disk) !== undefined || machine.dataDisks.some((one) => one.disk === disk))
      throw new Refused(409, "OperationNotAllowed", `Disk ${disk.name} is already attached to a VM.`);
    if (luns.length >= disksMax)
      throw new Refused(409, "OperationNotAllowed", `The maximum number of data disks for a VM of this size is ${disksMax}.`);
    let state: FakeAttachment["state"] = "succeeded";
    if (this.#isDue("stuck-attachment")) state = "updating";
    else if (this.#isDue("failed-attachment")) state = "failed";
    machine.dataDisks = [...machine.dataDisks, { disk, lun, caching, deleteOption, state }];
    if (state !== "succeeded") return state;
    disk.lastAttachedAt = this.#options.now();
    const path = controllers === "NVMe" ? `/dev/disk/azure/data/by-lun/${lun}` : `/dev/disk/azure/scsi1/lun${lun}`;
    this.#options.machines.devices?.plug(disk.name, machine.vmId, path, this.#isDue("late-device") ? lateDeviceMs : 0);
    return state;
  }

  #detach(machine: FakeMachine, asked?: NonNullable<ChangeBody["dataDisksToDetach"]>[number]): FakeAttachment["state"] {
    const attached = machine.dataDisks.find(({ disk }) => disk.id.toLowerCase() === asked?.diskId.toLowerCase());
    if (attached === undefined) throw new Refused(400, "InvalidParameter", "The disk is not attached to this VM.");
    if (asked?.detachOption !== "ForceDetach" && this.#isDue("failed-detach")) return "failed";
    machine.dataDisks = machine.dataDisks.filter((one) => one !== attached);
    if (attached.state === "succeeded") this.#options.machines.devices?.unplug(attached.disk.name);
    return "succeeded";
  }

  /** A disk that is kept names the machine until the machine is gone. */
  #release(machine: FakeMachine, takesAllDisks: boolean): void {
    for (const { disk, deleteOption, state } of machine.dataDisks) {
      if (state === "succeeded") this.#options.machines.devices?.unplug(disk.name);
      if (takesAllDisks || deleteOption === "Delete") this.destroy(disk);
    }
  }

  #create(call: Call, name: string): Reply {
    const { now, powerMs, machines } = this.#options;
    const { zones: [zone = ""] = [], tags = {}, sku, properties: { diskSizeGB: sizeGiB = 0 } = {} } = call.body as DiskBody;
    if (sizeGiB < 1 || sizeGiB > 32_767) throw new Refused(400, "InvalidParameter", "The value of diskSizeGB is invalid.");
    const hasFailed = this.#isDue("failed-creation");
    const disk: FakeDataDisk = {
      id: call.path,
      name,
      zone,
      sku: sku?.name ?? "Standard_LRS",
      shownAt: this.#isDue("lagging-read") ? now() + readLagMs : 0,
      provisioning: hasFailed ? "Failed" : "Succeeded",
      sizeGiB,
      tags,
      lastAttachedAt: null,
    };
    this.all.set(name.toLowerCase(), disk);
    machines.devices?.setSize(name, sizeGiB);
    const error = hasFailed ? { code: "InternalDiskManagementError", message: "An internal error occurred." } : null;
    return { status: 202, body: this.#json(disk), headers: this.#compute.begin(call, powerMs, error) };
  }

  /** Given tags replace all others. */
  #update(call: Call, disk: FakeDataDisk): Reply {
    const { tags = disk.tags, properties: { diskSizeGB: sizeGiB = disk.sizeGiB } = {} } = call.body as DiskBody;
    if (sizeGiB < disk.sizeGiB) throw new Refused(400, "BadRequest", "Reducing disk size is not supported.");
    if (disk.sizeGiB <= 4_096 && sizeGiB > 4_096 && this.#userOf(disk) !== undefined)
      throw new Refused(409, "OperationNotAllowed", "Detach the disk to expand it beyond 4 TiB.");
    if (sizeGiB > disk.sizeGiB) this.#options.machines.devices?.setSize(disk.name, sizeGiB);
    disk.sizeGiB = sizeGiB;
    disk.tags = tags;
    return { status: 202, body: this.#json(disk), headers: this.#compute.begin(call, this.#options.powerMs) };
  }

  #list(call: Call): Reply {
    const { now, pageMax } = this.#options;
    const data = [...this.all.values()].filter(({ shownAt }) => shownAt <= now()).map((disk) => this.#json(disk));
    const boot = [...this.#compute.disks.values()].map((part) => part.json() as { readonly id: string });
    const rows = byId([...data, ...boot]).filter(({ id }) => isBelow(id, call.path));
    return pageOf(call, rows, ({ id }) => id, pageMax);
  }

  #json(disk: FakeDataDisk) {
    const { id, name, zone, sku, tags, sizeGiB, provisioning, lastAttachedAt } = disk;
    const user = this.#userOf(disk);
    const properties = {
      creationData: { createOption: "Empty" },
      diskSizeGB: sizeGiB,
      provisioningState: provisioning,
      ...(lastAttachedAt !== null && { LastOwnershipUpdateTime: new Date(lastAttachedAt).toISOString() }),
    };
    // Azure does not keep the case of a resource group's name in ids.
    const managedBy = user?.id.replace(/(?<=\/resourceGroups\/)[^/]+/, (group) => group.toUpperCase());
    const place = { location: "westeurope", ...(zone !== "" && { zones: [zone] }) };
    return { id, name, ...place, tags, sku: { name: sku }, ...(managedBy !== undefined && { managedBy }), properties };
  }

  #userOf(disk: FakeDataDisk): FakeMachine | undefined {
    const machines = [...this.#compute.machines.values()];
    return machines.find(({ dataDisks }) => dataDisks.some((one) => one.disk === disk && one.state !== "failed"));
  }

  #throttle(): void {
    if (this.#isDue("throttling")) throw new Refused(429, "TooManyRequests", "The server rejected the request.");
  }

  #isDue(failure: AzureDiskFailure): boolean {
    const at = this.#due.indexOf(failure);
    this.#due = this.#due.filter((_, index) => index !== at);
    return at >= 0;
  }
}
