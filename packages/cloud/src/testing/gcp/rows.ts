/** Things of the fake as Google's JSON shows them. */
import type { FakeMachineType } from "./catalog.ts";
import type { MachineAddresses } from "../machines.ts";

export interface FakeVm {
  readonly id: string;
  readonly name: string;
  readonly zone: string;
  readonly createdAt: number;
  readonly userData: string;
  readonly body: Readonly<Record<string, unknown>>;
  readonly isPublic: boolean;
  readonly addresses: MachineAddresses;
  readonly diskGiB: number;
  readonly account: string | null;
  labels: Record<string, string>;
  /** Counts the changes of the labels. */
  version: number;
  status: string;
  /** Beside the boot disk. */
  disks: readonly { readonly disk: FakeDisk; readonly deviceName: string; autoDelete: boolean }[];
  isBeingDeleted: boolean;
  /** What it becomes, and when; "gone" removes it. */
  next: readonly { readonly at: number; readonly status: string }[];
}

export interface FakeDisk {
  readonly id: string;
  readonly name: string;
  readonly description: string;
  readonly zone: string;
  readonly type: string;
  readonly status: "READY" | "FAILED";
  /** Reads do not show it before. */
  readonly shownAt: number;
  sizeGiB: number;
  resizedAt: number;
  labels: Readonly<Record<string, string>>;
  /** Counts the changes of the labels. */
  version: number;
}

export interface FakeOperation {
  readonly name: string;
  readonly zone: string;
  readonly type: string;
  readonly requestId: string;
  /** What was asked under this id: the same id for something else is refused. */
  readonly asked: string;
  readonly target: string;
  readonly targetId: string;
  readonly startedAt: number;
  readonly endsAt: number;
  readonly error: { readonly code: string; readonly message: string } | null;
}

const base = "https://www.googleapis.com/compute/v1/projects/fleet-production";
export const fingerprint = ({ version }: FakeVm | FakeDisk): string => Buffer.from(`labels ${version}`).toString("base64");

export const privateIpOf = (vm: FakeVm): string => vm.addresses.privateIp ?? `10.132.0.${BigInt(vm.id) % 250n}`;

export function vmJson(vm: FakeVm) {
  const last = BigInt(vm.id) % 250n;
  const isUp = vm.status !== "PROVISIONING";
  const natIP = vm.isPublic && vm.status === "RUNNING" ? { natIP: vm.addresses.publicIp ?? `192.0.2.${last}` } : {};
  return {
    kind: "compute#instance",
    id: vm.id,
    name: vm.name,
    creationTimestamp: new Date(vm.createdAt).toISOString().replace("Z", "-00:00"),
    status: vm.status,
    zone: `${base}/zones/${vm.zone}`,
    machineType: `${base}/${String(vm.body["machineType"])}`,
    ...(Object.keys(vm.labels).length === 0 ? {} : { labels: vm.labels }),
    labelFingerprint: fingerprint(vm),
    scheduling: { provisioningModel: "STANDARD", ...(vm.body["scheduling"] as object | undefined) },
    networkInterfaces: [
      {
        name: "nic0",
        ...(isUp ? { networkIP: privateIpOf(vm) } : {}),
        ...(vm.isPublic ? { accessConfigs: [{ name: "External NAT", type: "ONE_TO_ONE_NAT", ...natIP }] } : {}),
      },
    ],
    disks: [
      { boot: true, source: diskUrl(vm), deviceName: "persistent-disk-0", autoDelete: true },
      ...vm.disks.map(({ disk, deviceName, autoDelete }) => ({ source: diskUrl(disk), deviceName, autoDelete })),
    ],
    selfLink: vmUrl(vm),
  };
}

const vmUrl = ({ zone, name }: FakeVm): string => `${base}/zones/${zone}/instances/${name}`;
const diskUrl = ({ zone, name }: FakeVm | FakeDisk): string => `${base}/zones/${zone}/disks/${name}`;

export const diskJson = (disk: FakeDisk, user: FakeVm | undefined) => ({
  kind: "compute#disk",
  id: disk.id,
  name: disk.name,
  description: disk.description,
  status: disk.status,
  zone: `${base}/zones/${disk.zone}`,
  type: `${base}/zones/${disk.zone}/diskTypes/${disk.type}`,
  sizeGb: String(disk.sizeGiB),
  labels: disk.labels,
  labelFingerprint: fingerprint(disk),
  selfLink: diskUrl(disk),
  ...(user !== undefined && { users: [vmUrl(user)] }),
});

export function bootDiskJson(vm: FakeVm) {
  const [{ initializeParams }] = vm.body["disks"] as [{ initializeParams: { sourceImage: string; labels: FakeDisk["labels"] } }];
  const { sourceImage, labels } = initializeParams;
  const rest = { description: "", type: "pd-balanced", status: "READY", shownAt: 0, resizedAt: 0 } as const;
  return { ...diskJson({ ...vm, ...rest, labels, sizeGiB: vm.diskGiB }, vm), sourceImage };
}

export function operationJson(operation: FakeOperation, now: number) {
  const isOver = now >= operation.endsAt;
  const { error, zone } = operation;
  const openStatus = now === operation.startedAt ? "PENDING" : "RUNNING";
  return {
    kind: "compute#operation",
    id: operation.name.replaceAll(/\D/g, ""),
    name: operation.name,
    zone: `${base}/zones/${zone}`,
    operationType: operation.type,
    clientOperationId: operation.requestId,
    targetId: operation.targetId,
    targetLink: `${base}/zones/${zone}/${operation.target}`,
    status: isOver ? "DONE" : openStatus,
    progress: isOver ? 100 : 0,
    insertTime: new Date(operation.startedAt).toISOString(),
    ...(isOver && error !== null
      ? { error: { errors: [error] }, httpErrorStatusCode: 400, httpErrorMessage: "BAD REQUEST" }
      : {}),
  };
}

const stamp = "2026-01-01T00:00:00.000-00:00";

export const machineTypeJson = (name: string, zone: string, type: FakeMachineType) => ({
  kind: "compute#machineType",
  id: "1001",
  name,
  zone,
  guestCpus: type.cpus,
  memoryMb: type.memoryMb,
  architecture: type.architecture,
  // It is not the limit of a series that takes Hyperdisk.
  maximumPersistentDisks: type.disks.includes("pd-balanced") ? type.attachmentsMax : 128,
  ...(type.isFixedBy === "gpu" && { accelerators: [{ guestAcceleratorType: "nvidia-l4", guestAcceleratorCount: 1 }] }),
  creationTimestamp: stamp,
});

export const regionJson = (name: string, zones: readonly string[], quotas: readonly (readonly [string, number, number])[]) => ({
  kind: "compute#region",
  id: "3001",
  name,
  status: "UP",
  zones: zones.map((zone) => `${base}/zones/${zone}`),
  quotas: quotas.map(([metric, limit, usage]) => ({ metric, limit, usage })),
});

export const projectJson = (name: string) => ({ kind: "compute#project", id: "4001", name });
