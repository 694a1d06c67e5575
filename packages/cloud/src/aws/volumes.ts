/** How EBS volumes are asked for and read in EC2's API. */
import { createHash } from "node:crypto";
import type { VendorDisk } from "../contract/disks.ts";
import type { InstanceId, Labels } from "../contract/provider.ts";
import { filterParams, tagParams } from "./ec2.ts";
import { ownLabels } from "./infrastructure-parts.ts";
import { neededList, neededText, parseTags, protocol, type FormCaller, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";

export interface Volume extends VendorDisk {
  /** creating, available, in-use, deleting, deleted, error. */
  readonly state: string;
  /** `state`: attaching, attached, detaching, busy. */
  readonly attachment: { readonly state: string; readonly device: string } | null;
}

export interface VolumeOrder {
  readonly name: string;
  readonly zone: string;
  readonly sizeGiB: number;
  readonly labels: Labels;
}

export const diskKind = "gp3";

/** Holds a disk's name, because people edit `Name`. It also tells these volumes from root disks, which have the cluster's tags too. */
export const nameTag = "aether-disk-name";

const pagesMax = 200;

/** The volumes that fit all filters, without those that are being deleted. An unknown id gives none, and no error. */
export async function listVolumes(call: FormCaller, filters: Labels, signal: AbortSignal): Promise<readonly Volume[]> {
  const params: Params = [
    ...filterParams(Object.entries(filters).map(([name, value]) => [name, [value]])),
    ["MaxResults", "500"],
  ];
  const found: Volume[] = [];
  let token = "";
  for (let pages = 0; pages < pagesMax; pages += 1) {
    const page: Params = token === "" ? params : [...params, ["NextToken", token]];
    const answer = await call("DescribeVolumes", filters["volume-id"] ?? "", page, signal);
    found.push(...neededList(answer, "volumeSet").map(parseVolume));
    token = answer.childText("nextToken");
    if (token === "") return found.filter(({ state }) => !state.startsWith("delet"));
  }
  throw protocol("DescribeVolumes", `more than ${pagesMax} pages`);
}

/** The same name and attempt twice give the same volume. The account's default key encrypts it. */
export const createParams = ({ name, zone, sizeGiB, labels }: VolumeOrder, attempt: number): Params => [
  ["ClientToken", createHash("sha256").update(`${name} ${attempt}`).digest("hex")],
  ["AvailabilityZone", zone],
  ["Size", String(sizeGiB)],
  ["VolumeType", diskKind],
  ["Encrypted", "true"],
  ["TagSpecification.1.ResourceType", "volume"],
  ...tagParams("TagSpecification.1.", { ...labels, [nameTag]: name, Name: name }),
];

/** The state of the newest change of a volume, if that leads to this size: modifying, optimizing, completed, failed. */
export async function readGrowth(call: FormCaller, ref: string, sizeGiB: number, signal: AbortSignal): Promise<string | null> {
  const answer = await call("DescribeVolumesModifications", ref, filterParams([["volume-id", [ref]]]), signal);
  const newest = neededList(answer, "volumeModificationSet").at(-1);
  if (newest === undefined || Number(neededText(newest, "targetSize")) < sizeGiB) return null;
  return neededText(newest, "modificationState");
}

function parseVolume(item: XmlNode): Volume {
  const { [nameTag]: name = "", ...labels } = ownLabels(parseTags(item));
  const held = neededList(item, "attachmentSet").find((one) => neededText(one, "status") !== "detached");
  return {
    ref: neededText(item, "volumeId"),
    name,
    labels,
    zone: neededText(item, "availabilityZone"),
    sizeGiB: Number(neededText(item, "size")),
    kind: neededText(item, "volumeType"),
    state: neededText(item, "status"),
    machine: held === undefined ? null : (neededText(held, "instanceId") as InstanceId),
    attachment: held === undefined ? null : { state: neededText(held, "status"), device: neededText(held, "device") },
  };
}
