/** From the settings of a cluster to the machine of one node, in the words that its provider takes. Pure. */
import { DescribeInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { sizesOf, zonesOf, type CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { addressText } from "@aether/core/internal/kernel/address";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Instance, MachineSpec } from "./provider.ts";

/**
 * By each vendor's name for it, with systemd, cloud-init and curl: Debian 12, but on GCP, whose Debian comes without cloud-init, and on Azure,
 * whose documentation promises cloud-init of Ubuntu's images and of no Debian after 10.
 */
const images: Readonly<Record<CloudSettings["provider"], string>> = {
  hetzner: "debian-12",
  aws: "debian-12",
  gcp: "ubuntu-os-cloud/ubuntu-2404-lts-amd64",
  azure: "Canonical:ubuntu-24_04-lts:server:latest",
};

/** At the other vendors, one name stands for the images of both processors. */
const armImages: Partial<typeof images> = {
  gcp: "ubuntu-os-cloud/ubuntu-2404-lts-arm64",
  azure: "Canonical:ubuntu-24_04-lts:server-arm64:latest",
};

export function imageOf({ image, processor, provider }: CloudSettings): string {
  const forArm = processor === "arm64" ? armImages[provider] : undefined;
  return image ?? forArm ?? images[provider];
}

/** The zone need not be one of {@link zonesOf}: a node returns to the zone of its cloud disks, wherever that is. */
export function buildMachineSpec(settings: CloudSettings, where: { readonly zone: string; readonly size: string }): MachineSpec {
  // If the first subnet lies in another zone, the vendor refuses. Without a subnet, the machine would get into the default network.
  const at = Math.max(0, zonesOf(settings).indexOf(where.zone));
  const { provider, region, publicIp, spot } = settings;
  const isPlace = provider === "hetzner" || where.zone !== region;
  return {
    size: where.size,
    image: imageOf(settings),
    publicIp,
    ...(isPlace ? { zone: where.zone } : {}),
    ...(spot ? { spot } : {}),
    ...(settings.diskGiB === undefined ? {} : { diskGiB: settings.diskGiB }),
    ...vendorParts[provider](settings, at),
  };
}

/** Every machine that the cluster may ask for: the wanted size in each zone first, then the other sizes. Never empty. */
export const machinesOf = (settings: CloudSettings): readonly MachineSpec[] =>
  sizesOf(settings).flatMap((size) => zonesOf(settings).map((zone) => buildMachineSpec(settings, { zone, size })));

type VendorParts = Pick<MachineSpec, "networks" | "firewalls" | "sshKeys" | "placementGroup" | "diskType" | "identity">;
const some = (text: string | undefined): readonly string[] => (text === undefined ? [] : [text]);
const identity = (name: string | undefined) => (name === undefined ? {} : { identity: name });

const vendorParts: Readonly<Record<CloudSettings["provider"], (settings: CloudSettings, zoneAt: number) => VendorParts>> = {
  hetzner: ({ hetzner: h, sshKeys }) => ({
    networks: some(h.network),
    firewalls: h.firewalls,
    sshKeys,
    ...(h.placement_group === undefined ? {} : { placementGroup: h.placement_group }),
  }),
  aws: ({ aws, sshKeys }, zoneAt) => ({
    networks: some(aws.subnets[zoneAt]),
    firewalls: aws.security_groups,
    sshKeys: aws.key_name === undefined ? sshKeys : [aws.key_name],
    ...identity(aws.instance_profile),
  }),
  // What lets traffic through is a rule for a network tag.
  gcp: ({ gcp, sshKeys }) => ({
    networks: some(gcp.subnet ?? (gcp.network === undefined ? undefined : gcpNetwork(gcp.network))),
    firewalls: gcp.tags,
    sshKeys,
    ...(gcp.disk_type === undefined ? {} : { diskType: gcp.disk_type }),
    ...identity(gcp.service_account),
  }),
  azure: ({ azure, sshKeys }) => ({
    networks: [azureSubnet(azure)],
    firewalls: some(azure.security_group),
    sshKeys,
    ...identity(azure.identity),
  }),
};

/** Where a computer outside reaches the daemon, "host:port": the public address if there is one, else the private one. Null without any. */
export function reachableAt({ publicIps = [], privateIps = [] }: Instance, port: number): string | null {
  const host = [...publicIps, ...privateIps][0];
  return host === undefined ? null : addressText({ host, port });
}

/** A name alone would be taken for a subnet's. */
const gcpNetwork = (network: string): string => (network.includes("/") ? network : `global/networks/${network}`);

/** "network/subnet" in the resource group, or the id of one elsewhere. */
const azureSubnet = ({ vnet = "aether", subnet = "default" }: CloudSettings["azure"]): string =>
  subnet.startsWith("/") ? subnet : `${vnet}/${subnet}`;

/** Tells the cluster what the vendor shows of a node's machine. Nothing if it shows no zone. */
export const describeMachine = (node: string, { id, zone = "", spot }: Instance): readonly Command[] =>
  zone === "" ? [] : [DescribeInstance.of(node, { instance: id, zone, spot: spot === true })];
