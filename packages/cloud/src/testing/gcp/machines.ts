/** The fake's virtual machines: names unique in a zone, things that take time, finite room, labels with versions. */
import { noMachines, type Machines } from "../machines.ts";
import { Refused, type Call } from "./refused.ts";
import { machineTypeIn, type FakeMachineType } from "./catalog.ts";
import { imageSizeGiB } from "./project.ts";
import { bootBehindNat } from "../nat-machine.ts";
import { fingerprint, type FakeOperation, type FakeVm } from "./rows.ts";

export interface MachineOptions {
  readonly now: () => number;
  /** From the create to running. */
  readonly bootMs: number;
  readonly operationMs: number;
  readonly deleteMs: number;
  readonly stopMs: number;
  readonly vmsMax: number;
  /** Machines that there is room for, by zone; these are the zones. */
  readonly room: Readonly<Record<string, number>>;
  readonly machines: Machines;
  /** Constraints of the organisation's policies, "compute.vmExternalIpAccess". */
  readonly constraints: readonly string[];
}

export type Ending = Pick<FakeOperation, "type" | "target" | "targetId" | "endsAt" | "error">;

export class FakeMachines {
  /** By "zone/name". */
  readonly all = new Map<string, FakeVm>();
  /** Ids of all that ever came to run. */
  readonly made: string[] = [];
  /** Called before a machine is destroyed. */
  onDelete: (vm: FakeVm) => void = () => undefined;
  readonly #options: MachineOptions;
  readonly #hasAccount: (email: string) => boolean;
  #lastId = 7_000_000_000_000_000_000n;

  constructor(options: MachineOptions, hasAccount: (email: string) => boolean) {
    this.#hasAccount = hasAccount;
    this.#options = options;
  }

  /** What time brings. */
  pass(): void {
    const now = this.#options.now();
    for (const [key, vm] of this.all) {
      for (const { at, status } of vm.next) {
        if (at > now) continue;
        vm.status = status;
        if (status === "gone") this.all.delete(key);
      }
      vm.next = vm.next.filter(({ at }) => at > now);
    }
  }

  get(zone: string, name: string): FakeVm {
    const vm = this.all.get(`${zone}/${name}`);
    if (vm === undefined) throw new Refused(404, "notFound", `The resource 'zones/${zone}/instances/${name}' was not found`);
    return vm;
  }

  insert(zone: string, body: Call["body"]): Ending {
    const { now, operationMs, bootMs, room, vmsMax, machines, constraints } = this.#options;
    const invalid = (field: string): Refused =>
      new Refused(400, "invalid", `Invalid value for field 'resource.${field}': ${JSON.stringify(body)}`);
    const name = String(body["name"]);
    if (!(zone in room)) throw invalid("zone");
    if (this.all.has(`${zone}/${name}`)) throw new Refused(409, "alreadyExists", `The resource '${name}' already exists`);
    const diskGiB = orderedDiskGiB(zone, body, invalid);
    const [nic] = body["networkInterfaces"] as readonly { readonly accessConfigs?: readonly unknown[] }[];
    const isPublic = (nic?.accessConfigs ?? []).length > 0;
    if (isPublic && constraints.includes("compute.vmExternalIpAccess")) {
      const violated = "Constraint constraints/compute.vmExternalIpAccess violated for project 123456789012.";
      throw new Refused(412, "conditionNotMet", `${violated} Add instance ${name} to the constraint to use external IP with it.`);
    }
    const { items } = body["metadata"] as { readonly items: readonly { readonly key: string; readonly value: string }[] };
    if (items.some(({ value }) => Buffer.byteLength(value) > 256 * 1024)) throw invalid("metadata");
    const here = [...this.all.values()].filter((vm) => vm.zone === zone).length;
    const at = now();
    const ends = { type: "insert", target: `instances/${name}`, endsAt: at + operationMs };
    const id = String((this.#lastId += 1n));
    const full = here >= (room[zone] ?? 0);
    const userData = items.find(({ key }) => key === "user-data")?.value ?? "";
    if (this.all.size >= vmsMax) {
      return {
        ...ends,
        targetId: id,
        error: { code: "QUOTA_EXCEEDED", message: "Quota 'CPUS' exceeded.  Limit: 0.0 in region" },
      };
    }
    const [account] = (body["serviceAccounts"] ?? []) as readonly { readonly email: string }[];
    if (account !== undefined && !this.#hasAccount(account.email)) {
      const message = `The resource '${account.email}' of type 'serviceAccount' was not found.`;
      return { ...ends, targetId: id, error: { code: "EXTERNAL_RESOURCE_NOT_FOUND", message } };
    }
    const vm: FakeVm = {
      id,
      name,
      zone,
      createdAt: at,
      userData,
      body,
      isPublic,
      diskGiB,
      account: account?.email ?? null,
      addresses: bootBehindNat(full ? noMachines : machines, { id, name, userData, diskGiB }, isPublic),
      labels: { ...(body["labels"] as Record<string, string> | undefined) },
      version: 1,
      status: "PROVISIONING",
      disks: [],
      isBeingDeleted: false,
      // For want of room it is there for a moment, and then not.
      next: full
        ? [{ at: at + operationMs, status: "gone" }]
        : [
            { at: at + operationMs / 2, status: "STAGING" },
            { at: at + bootMs, status: "RUNNING" },
          ],
    };
    this.all.set(`${zone}/${name}`, vm);
    const error = {
      code: "ZONE_RESOURCE_POOL_EXHAUSTED",
      message: `The zone '${zone}' does not have enough resources available`,
    };
    if (full) return { ...ends, targetId: id, error };
    this.made.push(id);
    return { ...ends, targetId: id, error: null };
  }

  remove(zone: string, name: string): Ending {
    const { now, deleteMs, machines } = this.#options;
    const vm = this.get(zone, name);
    if (vm.isBeingDeleted) throw new Refused(400, "resourceNotReady", `The resource '${name}' is not ready`);
    this.onDelete(vm);
    machines.destroy(vm.id);
    vm.isBeingDeleted = true;
    vm.status = "STOPPING";
    vm.next = [{ at: now() + deleteMs, status: "gone" }];
    return { type: "delete", target: `instances/${name}`, targetId: vm.id, endsAt: now() + deleteMs, error: null };
  }

  power(zone: string, name: string, verb: string): Ending {
    const { now, stopMs, operationMs, machines } = this.#options;
    const vm = this.get(zone, name);
    if (vm.isBeingDeleted || vm.status === "STOPPING" || vm.status === "PROVISIONING") {
      throw new Refused(400, "resourceNotReady", `The resource '${name}' is not ready`);
    }
    const ends = { type: verb, target: `instances/${name}`, targetId: vm.id, error: null };
    if (verb === "stop" && vm.status !== "TERMINATED") {
      machines.stop(vm.id, "graceful");
      vm.status = "STOPPING";
      vm.next = [{ at: now() + stopMs, status: "TERMINATED" }];
      return { ...ends, endsAt: now() + stopMs };
    }
    if ((verb === "start" && vm.status === "TERMINATED") || (verb === "resume" && vm.status === "SUSPENDED")) {
      machines.start(vm.id);
      vm.status = "STAGING";
      vm.next = [{ at: now() + operationMs, status: "RUNNING" }];
    }
    if (verb === "reset") {
      if (vm.status !== "RUNNING") throw new Refused(400, "resourceNotReady", `The resource '${name}' is not ready`);
      machines.stop(vm.id, "hard");
      machines.start(vm.id);
    }
    return { ...ends, endsAt: now() + operationMs };
  }

  setLabels(zone: string, name: string, body: Call["body"]): Ending {
    const { now, operationMs } = this.#options;
    const vm = this.get(zone, name);
    if (body["labelFingerprint"] !== fingerprint(vm)) {
      throw new Refused(412, "conditionNotMet", "Labels fingerprint either invalid or resource labels have changed");
    }
    vm.labels = { ...(body["labels"] as Record<string, string>) };
    vm.version += 1;
    return { type: "setLabels", target: `instances/${name}`, targetId: vm.id, endsAt: now() + operationMs / 2, error: null };
  }

  /** The guest ends by itself, or the vendor takes a spot machine away. */
  crash(zone: string, name: string): void {
    const vm = this.get(zone, name);
    this.#options.machines.stop(vm.id, "hard");
    vm.status = "TERMINATED";
    vm.next = [];
  }
}

/** A spot machine always stops for the host's maintenance. Any other is moved, unless its request says otherwise. */
function refuseScheduling(size: string, { isFixedBy }: FakeMachineType, body: Call["body"]): void {
  const { provisioningModel, onHostMaintenance } = (body["scheduling"] ?? {}) as Readonly<Record<string, string>>;
  const isSpot = provisioningModel === "SPOT";
  const maintenance = onHostMaintenance ?? (isSpot ? "TERMINATE" : "MIGRATE");
  if (maintenance === "MIGRATE" && (isFixedBy !== undefined || isSpot))
    throw new Refused(400, "badRequest", "Instances of this kind do not support live migration.");
  if (maintenance === "TERMINATE" && size.startsWith("e2-") && !isSpot)
    throw new Refused(400, "badRequest", "e2 instances do not support onHostMaintenance=TERMINATE unless they are preemptible.");
}

function orderedDiskGiB(zone: string, body: Call["body"], invalid: (field: string) => Refused): number {
  const size = /^zones\/([^/]+)\/machineTypes\/([^/]+)$/.exec(String(body["machineType"]));
  const type = size?.[1] === zone ? machineTypeIn(zone, size[2] ?? "") : undefined;
  if (type === undefined) throw invalid("machineType");
  refuseScheduling(size?.[2] ?? "", type, body);
  const [disk] = body["disks"] as readonly {
    readonly autoDelete?: boolean;
    readonly initializeParams: { readonly sourceImage: string; readonly diskType?: string; readonly diskSizeGb?: string };
  }[];
  const diskType = disk?.initializeParams.diskType ?? `zones/${zone}/diskTypes/${type.disks[0] ?? ""}`;
  if (!type.disks.some((one) => diskType === `zones/${zone}/diskTypes/${one}`)) {
    const features = [diskType.split("/").at(-1), size?.[2]].join(", ");
    throw new Refused(400, "badRequest", `[${features}] features are not compatible for creating instance.`);
  }
  if (disk?.initializeParams.sourceImage.startsWith("projects/ubuntu-os-cloud/global/images/") !== true)
    throw invalid("disks[0]");
  const imageGiB = imageSizeGiB(disk.initializeParams.sourceImage);
  const diskGiB = Number(disk.initializeParams.diskSizeGb ?? imageGiB);
  if (diskGiB < imageGiB) throw invalid("disks[0].initializeParams.diskSizeGb");
  return diskGiB;
}
