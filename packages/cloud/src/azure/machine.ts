/** Converts an Azure virtual machine to the providers' common `Instance`. */
import { bookKeys, withoutBook } from "../contract/derivation.ts";
import { carries, clusterLabels, labelKeys } from "../contract/labels.ts";
import type { Instance, InstanceId, InstanceState } from "../contract/provider.ts";
import type { Nic, Machine } from "./shapes.ts";

/** Public addresses by the lower-case ids of their resources, where a NIC tells only the id. */
export type PublicAddresses = ReadonlyMap<string, string | undefined>;

export function describeMachine(machine: Machine, nics: readonly Nic[], addresses: PublicAddresses): Instance {
  const { properties, tags = {} } = machine;
  const privateIps = privateIpsOf(nics);
  const publicIps = nics.flatMap(configurationsOf).flatMap(({ publicIPAddress: address }) => {
    const ip = address === undefined ? undefined : (address.properties?.ipAddress ?? addresses.get(address.id.toLowerCase()));
    return ip === undefined ? [] : [ip];
  });
  const [host] = privateIps;
  const zone = machine.zones?.[0] ?? machine.location;
  const port = tags[bookKeys.port];
  return {
    id: instanceId(machine),
    name: tags[labelKeys.node] ?? machine.name,
    state: toInstanceState(machine),
    rawState: `${properties.provisioningState} ${powerOf(machine) ?? ""}`.trim(),
    ...(isOff(machine) && { power: isHibernated(machine) ? "suspended" : "off" }),
    address: host === undefined || port === undefined ? "" : `${host.includes(":") ? `[${host}]` : host}:${port}`,
    labels: withoutBook(tags),
    createdAt: Date.parse(properties.timeCreated),
    ...(zone !== undefined && { zone }),
    ...(properties.priority === "Spot" && { spot: true }),
    privateIps,
    publicIps,
    facts: { vmId: properties.vmId, hostname: machine.name, size: properties.hardwareProfile?.vmSize ?? "" },
  };
}

export const configurationsOf = ({ properties }: Nic) =>
  (properties.ipConfigurations ?? []).flatMap((one) => (one.properties === undefined ? [] : [one.properties]));

export const privateIpsOf = (nics: readonly Nic[]): readonly string[] =>
  nics.flatMap(configurationsOf).flatMap(({ privateIPAddress: ip }) => (ip === undefined ? [] : [ip]));

/** The vendor's word after "PowerState/", or null when it was not asked for or is not known yet. */
function powerOf({ properties }: Machine): string | null {
  const codes = (properties.instanceView?.statuses ?? []).map(({ code = "" }) => code);
  return codes.find((code) => code.startsWith("PowerState/"))?.slice("PowerState/".length) ?? null;
}

/**
 * Aether stops a machine by deallocating it. Azure's `stopped` keeps the host and is still billed. It means that the guest shut down by
 * itself or that our stop was interrupted, so it counts as failed. Stopping again completes the stop.
 */
function toInstanceState(machine: Machine): InstanceState {
  const { provisioningState: made } = machine.properties;
  const power = powerOf(machine);
  if (made === "Deleting") return "deleting";
  if (power === "running") return "running";
  if (power === "starting") return "pending";
  if (made === "Failed") return "failed";
  switch (power) {
    case "stopping":
    case "deallocating":
      return "stopping";
    case "deallocated":
      return isEvicted(machine) ? "failed" : "stopped";
    case "stopped":
      return "failed";
    default:
      return "pending";
  }
}

/** An eviction deallocates a spot machine just as Aether's stop does, so only the power label tells them apart. */
export const hasPowerLabel = ({ properties }: Machine): boolean => properties.evictionPolicy === "Deallocate";
const isEvicted = (machine: Machine): boolean => hasPowerLabel(machine) && machine.tags?.[bookKeys.power] !== "off";

export const isDeleting = ({ properties }: Machine): boolean => properties.provisioningState === "Deleting";
export const isFailed = ({ properties }: Machine): boolean => properties.provisioningState === "Failed";
/** Off, and the host given back. */
export const isDeallocated = (machine: Machine): boolean => powerOf(machine) === "deallocated";
/** Off, whether it costs or not. */
export const isOff = (machine: Machine): boolean => isDeallocated(machine) || powerOf(machine) === "stopped";
/** Its power state is `deallocated` too. */
const isHibernated = ({ properties }: Machine): boolean =>
  (properties.instanceView?.statuses ?? []).some(({ code }) => code === "HibernationState/Hibernated");
export const isRunning = (machine: Machine): boolean => powerOf(machine) === "running";

/** Is it one that Aether made for this cluster? */
export const belongsToCluster = ({ tags = {} }: Machine, cluster: string): boolean => carries(tags, clusterLabels(cluster));

/** A name may be taken again; the number that the vendor gives with it is never given twice. */
export const instanceId = ({ name, properties }: Machine): InstanceId =>
  `${name.toLowerCase()}.${properties.vmId.toLowerCase()}` as InstanceId;

/** Null for what can be no id of this provider's. */
export function idParts(id: InstanceId): { readonly name: string; readonly vmId: string } | null {
  const [, name, vmId] = /^([a-z0-9][a-z0-9-]{0,62})\.([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})$/.exec(id) ?? [];
  return name === undefined || vmId === undefined ? null : { name, vmId };
}
