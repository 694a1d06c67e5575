/** An instance of the fake EC2, and how answers show it. */
import type { MachineAddresses } from "../machines.ts";
import { images } from "./catalogue.ts";
import { leaf, Refused, set, tag, tagSet, type Xml } from "./xml-answer.ts";

export interface FakeInstance {
  readonly id: string;
  readonly token: string;
  readonly size: string;
  readonly image: string;
  readonly zone: string;
  readonly createdAt: number;
  readonly userData: string;
  readonly publicIp: boolean;
  readonly isSpot: boolean;
  readonly role: string | null;
  readonly addresses: MachineAddresses;
  readonly securityGroups: readonly string[];
  readonly disk: { readonly sizeGiB: number; readonly type: string; readonly isEncrypted: boolean };
  tags: Record<string, string>;
  state: string;
  reason: string;
  next: { readonly at: number; readonly state: string; readonly reason: string }[];
}

const codes: Readonly<Record<string, number>> = {
  pending: 0,
  running: 16,
  "shutting-down": 32,
  terminated: 48,
  stopping: 64,
  stopped: 80,
};

export function reservationXml(instance: FakeInstance): Xml {
  const { id, state, zone, createdAt, tags } = instance;
  const last = Number.parseInt(id.slice(-2), 16);
  const attached = tag("attachment", leaf("attachTime", new Date(createdAt).toISOString()));
  const body = [
    leaf("instanceId", id),
    leaf("imageId", instance.image),
    tag("instanceState", leaf("code", codes[state] ?? -1) + leaf("name", state)),
    leaf("instanceType", instance.size),
    leaf("launchTime", new Date(createdAt).toISOString()),
    tag("placement", leaf("availabilityZone", zone)),
    instance.isSpot ? leaf("instanceLifecycle", "spot") : "",
    state === "terminated" ? "" : leaf("privateIpAddress", privateIpOf(instance)),
    instance.publicIp && state === "running" ? leaf("ipAddress", instance.addresses.publicIp ?? `192.0.2.${last}`) : "",
    instance.reason === "" ? "" : tag("stateReason", leaf("code", instance.reason) + leaf("message", instance.reason)),
    tagSet(tags),
    set("networkInterfaceSet", [attached]),
    leaf("clientToken", instance.token),
  ];
  return leaf("reservationId", `r-${id.slice(2)}`) + leaf("ownerId", "123456789012") + set("instancesSet", [body.join("")]);
}

export function changeState(instance: FakeInstance, to: (instance: FakeInstance) => void): Xml {
  const before = instance.state;
  to(instance);
  const state = (name: string, value: string): Xml => tag(name, leaf("code", codes[value] ?? -1) + leaf("name", value));
  return leaf("instanceId", instance.id) + state("currentState", instance.state) + state("previousState", before);
}

/** The value of an instance that the filter of this name compares. Empty for a filter that the fake does not know. */
export function filteredValue(instance: FakeInstance, filter: string): string {
  if (filter.startsWith("tag:")) return instance.tags[filter.slice(4)] ?? "";
  return filter === "instance-state-name" ? instance.state : "";
}

export const privateIpOf = ({ id, addresses }: FakeInstance): string =>
  addresses.privateIp ?? `10.1.0.${Number.parseInt(id.slice(-2), 16)}`;

/** A mapping under another name than the image's root device is a second disk, and leaves the root disk as the image has it. */
export function orderedDisk(of: ReadonlyMap<string, string>): FakeInstance["disk"] {
  const image = images.find(({ id }) => id === of.get("ImageId"));
  if (image === undefined) throw new Refused(400, "InvalidAMIID.NotFound", "the image does not exist");
  const isRoot = of.get("BlockDeviceMapping.1.DeviceName") === image.rootDevice;
  const field = (name: string) => (isRoot ? of.get(`BlockDeviceMapping.1.Ebs.${name}`) : undefined);
  const sizeGiB = Number(field("VolumeSize") ?? image.diskGiB);
  if (sizeGiB < image.diskGiB)
    throw new Refused(400, "InvalidBlockDeviceMapping", `Volume of size ${sizeGiB}GB is smaller than snapshot`);
  return { sizeGiB, type: field("VolumeType") ?? "gp2", isEncrypted: field("Encrypted") === "true" };
}
