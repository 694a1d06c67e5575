/** Builds the one request that makes a virtual machine with its disk, NIC and public address. */
import { createHash } from "node:crypto";
import { diskDefaultGiB } from "@aether/core/internal/config/cloud-sections";
import { bookedLabels, cloudSpecFault, instanceName } from "../contract/derivation.ts";
import type { InstanceSpec, Labels, MachineSpec } from "../contract/provider.ts";
import { fault } from "./failure.ts";

/** The body of PUT virtualMachines, but for the user data. Everything that is made with it is deleted with it. */
export interface CreateMachine {
  readonly location: string;
  readonly zones?: readonly string[];
  readonly tags: Labels;
  readonly identity?: { readonly type: "UserAssigned"; readonly userAssignedIdentities: Readonly<Record<string, object>> };
  readonly properties: {
    readonly hardwareProfile: { readonly vmSize: string };
    readonly priority?: "Spot";
    readonly evictionPolicy?: "Deallocate";
    readonly billingProfile?: { readonly maxPrice: number };
    readonly storageProfile: { readonly imageReference: ImageReference; readonly osDisk: object };
    readonly osProfile: { readonly computerName: string; readonly adminUsername: string; readonly linuxConfiguration: object };
    readonly networkProfile: { readonly networkApiVersion: string; readonly networkInterfaceConfigurations: readonly object[] };
    readonly proximityPlacementGroup?: { readonly id: string };
  };
}

export type ImageReference =
  | { readonly id: string }
  | { readonly publisher: string; readonly offer: string; readonly sku: string; readonly version: string };

export interface Place {
  readonly cluster: string;
  readonly region: string;
  readonly subscription: string;
  readonly resourceGroup: string;
  readonly adminUser: string;
}

/** The vendor's limit, before base64. */
export const userDataBytesMax = 65_535;

const diskOfImage = { createOption: "FromImage", deleteOption: "Delete", managedDisk: { storageAccountType: "StandardSSD_LRS" } };

/** Throws a CloudFailure Invalid for a spec that the vendor cannot be asked for. */
export function createBody(
  place: Place,
  spec: InstanceSpec,
  op: string,
): { readonly name: string; readonly body: CreateMachine } {
  const invalid = (message: string) => fault({ _tag: "Invalid", op, message });
  if (spec.key.cluster !== place.cluster) throw invalid(`this provider serves ${place.cluster}, not ${spec.key.cluster}`);
  const wrong = cloudSpecFault(spec, userDataBytesMax);
  if (wrong !== null || spec.machine === undefined) throw invalid(wrong ?? "no machine");
  const { machine } = spec;
  const misfit = machineFault(machine);
  if (misfit !== null) throw invalid(misfit);
  const image = imageReference(machine.image);
  if (image === null)
    throw invalid(`${machine.image} is no image: publisher:offer:sku:version, or an id from /subscriptions/ on`);
  const zone = machine.zone === undefined ? null : zoneNumber(machine.zone, place.region);
  if (zone === "none") throw invalid(`${machine.zone ?? ""} is no zone of ${place.region}: 1, 2 or 3`);
  const name = instanceName(spec.key);
  const body: CreateMachine = {
    location: place.region,
    ...(zone === null ? {} : { zones: [zone] }),
    // The caller's labels, and those in which the provider records the attempt, the request's digest and the port.
    tags: bookedLabels(spec),
    ...identityPart(place, machine),
    properties: {
      hardwareProfile: { vmSize: machine.size },
      // A `maxPrice` of -1 accepts any spot price up to the regular one. The policy `Delete` may delete data disks too.
      ...(machine.spot === true ? { priority: "Spot", evictionPolicy: "Deallocate", billingProfile: { maxPrice: -1 } } : {}),
      storageProfile: {
        imageReference: image,
        osDisk: { ...diskOfImage, diskSizeGB: machine.diskGiB ?? diskDefaultGiB },
      },
      osProfile: {
        computerName: name,
        adminUsername: place.adminUser,
        linuxConfiguration: login(place.adminUser, machine.sshKeys),
      },
      networkProfile: { networkApiVersion: "2022-11-01", networkInterfaceConfigurations: [nic(place, name, machine)] },
      ...(machine.placementGroup === undefined
        ? {}
        : {
            proximityPlacementGroup: {
              id: resourceId(place, "Microsoft.Compute/proximityPlacementGroups", machine.placementGroup),
            },
          }),
    },
  };
  return { name, body };
}

/** The same request for a disk of the image's own size. */
export function withDiskOfImage(body: CreateMachine): CreateMachine {
  const storageProfile = { ...body.properties.storageProfile, osDisk: diskOfImage };
  return { ...body, properties: { ...body.properties, storageProfile } };
}

/** Why Azure cannot make a machine with these networks, firewalls and SSH keys, or null. */
function machineFault({ networks, firewalls, sshKeys }: MachineSpec): string | null {
  if (networks.length !== 1)
    return `a machine of Azure's is in one subnet, "network/subnet" or its id; given: ${networks.join(", ")}`;
  const [subnet = ""] = networks;
  const isId = subnet.startsWith("/");
  const names = subnet.split("/");
  const isNamePair = names.length === 2 && !names.includes("");
  if (!isId && !isNamePair) return `${subnet} is no subnet: "network/subnet" or its id`;
  if (firewalls.length > 1) return `one network security group at most: ${firewalls.join(", ")}`;
  const wrong = sshKeys.findIndex((key) => !/^(ssh-rsa|ssh-ed25519) [A-Za-z0-9+/]+=*( .*)?$/.test(key));
  return wrong < 0
    ? null
    : `SSH key ${wrong + 1} is no public key of kind ssh-rsa or ssh-ed25519; Azure knows keys by their text`;
}

/** `publisher:offer:sku:version`, as the vendor's tools write it, or the id of an image. */
export function imageReference(text: string): ImageReference | null {
  if (text.startsWith("/subscriptions/")) return { id: text };
  const parts = text.split(":");
  const [publisher = "", offer = "", sku = "", version = ""] = parts;
  return parts.length === 4 && parts.every((part) => /^\w[\w.-]{0,127}$/.test(part)) ? { publisher, offer, sku, version } : null;
}

/** The zone's number: "2" and "westeurope-2" both give "2". Null when Azure is to choose, and "none" for a text that is no zone. */
export function zoneNumber(zone: string, region: string): string | null {
  if (zone === region) return null;
  return new RegExp(`^(?:${region}-)?([1-9])$`).exec(zone)?.[1] ?? "none";
}

export const groupId = (place: Pick<Place, "subscription" | "resourceGroup">): string =>
  `/subscriptions/${place.subscription}/resourceGroups/${place.resourceGroup}`;

/** The id of the resource of that name in the resource group. A name that is an id already is returned as it is. */
export const resourceId = (place: Omit<Place, "cluster" | "region" | "adminUser">, type: string, name: string): string =>
  name.startsWith("/") ? name : `${groupId(place)}/providers/${type}/${name}`;

export function subnetId(place: Omit<Place, "cluster" | "region" | "adminUser">, network: string): string {
  if (network.startsWith("/")) return network;
  const [vnet = "", subnet = ""] = network.split("/");
  return `${resourceId(place, "Microsoft.Network/virtualNetworks", vnet)}/subnets/${subnet}`;
}

function identityPart(place: Place, { identity }: MachineSpec): Pick<CreateMachine, "identity"> {
  if (identity === undefined) return {};
  const id = resourceId(place, "Microsoft.ManagedIdentity/userAssignedIdentities", identity);
  return { identity: { type: "UserAssigned", userAssignedIdentities: { [id]: {} } } };
}

function nic(place: Place, name: string, { networks, firewalls, publicIp }: MachineSpec): object {
  const [firewall] = firewalls;
  const address = {
    name: `${name}-ip`,
    sku: { name: "Standard" },
    properties: { deleteOption: "Delete", publicIPAllocationMethod: "Static" },
  };
  const security = { networkSecurityGroup: { id: resourceId(place, "Microsoft.Network/networkSecurityGroups", firewall ?? "") } };
  return {
    name: `${name}-nic`,
    properties: {
      primary: true,
      deleteOption: "Delete",
      ...(firewall === undefined ? {} : security),
      ipConfigurations: [
        {
          name: "primary",
          properties: {
            primary: true,
            subnet: { id: subnetId(place, networks[0] ?? "") },
            ...(publicIp ? { publicIPAddressConfiguration: address } : {}),
          },
        },
      ],
    },
  };
}

const login = (user: string, keys: readonly string[]): object => ({
  disablePasswordAuthentication: true,
  ssh: {
    publicKeys: (keys.length === 0 ? [nobodysKey()] : keys).map((keyData) => ({
      path: `/home/${user}/.ssh/authorized_keys`,
      keyData,
    })),
  },
});

/** The sentence behind {@link nobodysKey}. It was chosen so that its digest is a point on the Ed25519 curve, as a public key must be. */
export const nobodysPhrase = "aether: nobody has the private half of this key (0)";

/**
 * Azure requires an SSH key when passwords are off. This one is used if none is configured, and opens nothing: its 32 bytes are the digest
 * of a sentence, so anybody can verify that nobody knows its private key.
 */
export function nobodysKey(): string {
  const field = (bytes: Uint8Array): Buffer => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(bytes.length);
    return Buffer.concat([length, bytes]);
  };
  const point = createHash("sha256").update(nobodysPhrase).digest();
  return `ssh-ed25519 ${Buffer.concat([field(Buffer.from("ssh-ed25519")), field(point)]).toString("base64")} nobody`;
}
