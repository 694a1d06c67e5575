/** The fake's data disks: zones, kinds by series, limits of attachments and of changes, and the failures that Google's users report. */
import type { DiskFailure } from "../disk-conformance.ts";
import { machineTypeIn, type FakeMachineType } from "./catalog.ts";
import type { Ending, FakeMachines, MachineOptions } from "./machines.ts";
import { notFound } from "./project.ts";
import { Refused, type Call } from "./refused.ts";
import { bootDiskJson, diskJson, fingerprint, type FakeDisk, type FakeVm } from "./rows.ts";

/** `failed-creation`: the next new disk stays in the status FAILED. */
export type GcpDiskFailure = DiskFailure | "failed-creation";

const hyperdiskPauseMs = 4 * 3_600_000;
const lateDeviceMs = 3_000;
const readLagMs = 2_000;

export class FakeDisks {
  /** By "zone/name". */
  readonly all = new Map<string, FakeDisk>();
  readonly #options: MachineOptions;
  readonly #machines: FakeMachines;
  #due: readonly GcpDiskFailure[] = [];
  #lastId = 5_000;

  constructor(options: MachineOptions, machines: FakeMachines) {
    this.#options = options;
    this.#machines = machines;
    machines.onDelete = (vm) => this.#release(vm);
  }

  cause(failure: GcpDiskFailure): void {
    const comesTwice = failure === "locked-machine" || failure === "throttling";
    this.#due = [...this.#due, failure, ...(comesTwice ? [failure] : [])];
  }

  /** The names that Aether was asked for, which it keeps in the descriptions. */
  names(): readonly string[] {
    return [...this.all.values()].map(({ description }) => description).toSorted();
  }

  read(zone: string, name: string): object {
    const disk = this.#find(zone, name);
    if (disk.shownAt > this.#options.now()) throw notFound(`zones/${zone}/disks/${name}`);
    return diskJson(disk, this.#userOf(disk));
  }

  /** With the boot disks, as at Google. */
  list() {
    const shown = [...this.all.values()].filter(({ shownAt }) => shownAt <= this.#options.now());
    return [
      ...shown.map((disk) => ({ zone: disk.zone, json: diskJson(disk, this.#userOf(disk)) })),
      ...[...this.#machines.all.values()].map((vm) => ({ zone: vm.zone, json: bootDiskJson(vm) })),
    ];
  }

  insert(zone: string, body: Call["body"]): Ending {
    const { now, operationMs, machines } = this.#options;
    this.#throttle();
    const name = String(body["name"]);
    const sizeGiB = Number(body["sizeGb"]);
    const [, typeZone, type = ""] = /^zones\/([^/]+)\/diskTypes\/(.+)$/.exec(String(body["type"])) ?? [];
    if (this.all.has(`${zone}/${name}`)) throw new Refused(409, "alreadyExists", `The resource '${name}' already exists`);
    if (typeZone !== zone) throw invalid("Invalid value for field 'resource.type'.");
    if (sizeGiB < (type === "pd-balanced" ? 10 : 4) || sizeGiB > 65_536)
      throw invalid("Invalid value for field 'resource.sizeGb'.");
    const hasFailed = this.#isDue("failed-creation");
    this.#lastId += 1;
    const disk: FakeDisk = {
      id: String(this.#lastId),
      name,
      zone,
      type,
      sizeGiB,
      description: body["description"] as string,
      labels: body["labels"] as FakeDisk["labels"],
      version: 1,
      status: hasFailed ? "FAILED" : "READY",
      shownAt: this.#isDue("lagging-read") ? now() + operationMs + readLagMs : 0,
      resizedAt: -Infinity,
    };
    this.all.set(`${zone}/${name}`, disk);
    machines.devices?.setSize(disk.id, sizeGiB);
    return { ...this.#ending("insert", disk), error: hasFailed ? { code: "INTERNAL_ERROR", message: "Internal error." } : null };
  }

  change(zone: string, name: string, verb: string, body: Call["body"]): Ending {
    this.#throttle();
    const disk = this.#find(zone, name);
    if (verb === "resize") this.#resize(disk, Number(body["sizeGb"]));
    else if (verb === "setLabels") setLabels(disk, body);
    else {
      this.#refuseInUse(disk);
      this.#destroy(disk);
    }
    return this.#ending(verb, disk);
  }

  attach(vm: FakeVm, body: Call["body"]): Ending {
    this.#refuseChange(vm);
    const [, zone = "", name = ""] = /\/zones\/([^/]+)\/disks\/([^/]+)$/.exec(String(body["source"])) ?? [];
    const disk = this.#find(zone, name);
    const type = machineTypeIn(vm.zone, String(vm.body["machineType"]).split("/").at(-1) ?? "") as FakeMachineType;
    const deviceName = (body["deviceName"] as string | undefined) ?? `persistent-disk-${vm.disks.length + 1}`;
    if (zone !== vm.zone) throw invalid("Disk must be in the same zone as the instance.");
    if (!type.disks.includes(disk.type)) throw invalid(`${disk.type} disk type cannot be used by this machine type.`);
    this.#refuseInUse(disk);
    if (vm.disks.some((one) => one.deviceName === deviceName)) throw invalid(`The device name ${deviceName} is in use.`);
    if (vm.disks.length + 1 >= type.attachmentsMax) {
      const message = `Exceeded limit 'maximum_persistent_disks' on resource '${vm.name}'. Limit: ${type.attachmentsMax}.0`;
      return { ...this.#ending("attachDisk", disk), error: { code: "LIMIT_EXCEEDED", message } };
    }
    vm.disks = [...vm.disks, { disk, deviceName, autoDelete: body["autoDelete"] === true }];
    if (this.#isDue("stuck-attachment")) return { ...this.#ending("attachDisk", disk), endsAt: Infinity };
    const afterMs = this.#isDue("late-device") ? lateDeviceMs : 0;
    this.#options.machines.devices?.plug(disk.id, vm.id, `/dev/disk/by-id/google-${deviceName}`, afterMs);
    return this.#ending("attachDisk", disk);
  }

  detach(vm: FakeVm, deviceName: string | null): Ending {
    this.#refuseChange(vm);
    const attached = vm.disks.find((one) => one.deviceName === deviceName);
    if (attached === undefined) throw invalid(`No attached disk found with device name '${deviceName ?? ""}'`);
    vm.disks = vm.disks.filter((one) => one !== attached);
    this.#options.machines.devices?.unplug(attached.disk.id);
    return this.#ending("detachDisk", attached.disk);
  }

  /** A disk that is kept names the machine until the machine is gone. */
  #release(vm: FakeVm): void {
    for (const { disk, autoDelete } of vm.disks) {
      this.#options.machines.devices?.unplug(disk.id);
      if (autoDelete) this.#destroy(disk);
    }
  }

  #destroy(disk: FakeDisk): void {
    this.all.delete(`${disk.zone}/${disk.name}`);
    this.#options.machines.devices?.destroy(disk.id);
  }

  #resize(disk: FakeDisk, sizeGiB: number): void {
    const { now, machines } = this.#options;
    if (sizeGiB <= disk.sizeGiB) throw invalid(`New disk size '${sizeGiB}' GiB must be larger than existing size.`);
    if (disk.type.startsWith("hyperdisk-") && now() < disk.resizedAt + hyperdiskPauseMs)
      throw new Refused(
        400,
        "invalidResourceUsage",
        "Invalid resource usage: 'Disk cannot be resized due to being rate limited.'.",
      );
    disk.sizeGiB = sizeGiB;
    disk.resizedAt = now();
    machines.devices?.setSize(disk.id, sizeGiB);
  }

  #find(zone: string, name: string): FakeDisk {
    const disk = this.all.get(`${zone}/${name}`);
    if (disk === undefined) throw notFound(`zones/${zone}/disks/${name}`);
    return disk;
  }

  #userOf(disk: FakeDisk): FakeVm | undefined {
    return [...this.#machines.all.values()].find(({ disks }) => disks.some((one) => one.disk === disk));
  }

  #refuseInUse(disk: FakeDisk): void {
    const user = this.#userOf(disk);
    if (user !== undefined)
      throw new Refused(400, "resourceInUseByAnotherResource", `The disk '${disk.name}' is already being used by '${user.name}'`);
  }

  #refuseChange(vm: FakeVm): void {
    this.#throttle();
    if (vm.isBeingDeleted || vm.status === "PROVISIONING" || this.#isDue("locked-machine"))
      throw new Refused(400, "resourceNotReady", `The resource '${vm.name}' is not ready`);
  }

  #throttle(): void {
    if (this.#isDue("throttling"))
      throw new Refused(403, "resourceOperationRateExceeded", "Operation rate exceeded for resource.");
  }

  #isDue(failure: GcpDiskFailure): boolean {
    const at = this.#due.indexOf(failure);
    this.#due = this.#due.filter((_, index) => index !== at);
    return at >= 0;
  }

  #ending(type: string, { name, id }: FakeDisk): Ending {
    return { type, target: `disks/${name}`, targetId: id, endsAt: this.#options.now() + this.#options.operationMs, error: null };
  }
}

function setLabels(disk: FakeDisk, body: Call["body"]): void {
  if (body["labelFingerprint"] !== fingerprint(disk)) throw new Refused(412, "conditionNotMet", "Labels fingerprint is invalid");
  disk.labels = body["labels"] as FakeDisk["labels"];
  disk.version += 1;
}

const invalid = (message: string): Refused => new Refused(400, "invalid", message);
