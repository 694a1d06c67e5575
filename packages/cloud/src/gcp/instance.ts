/** Converts a Compute Engine instance to the providers' common `Instance`. */
import { bookKeys, withoutBook } from "../contract/derivation.ts";
import { carries, clusterLabels, labelKeys } from "../contract/labels.ts";
import type { Instance, InstanceId, InstanceState, Labels } from "../contract/provider.ts";
import type { Place } from "./compute-api.ts";
import { lastPart, type GcpInstance } from "./shapes.ts";

/** The parts of an instance id. Google's `number` tells apart instances that have had the same zone and name. */
export interface GcpId extends Place {
  readonly number: string;
}

export const idOf = ({ zone, name, id }: GcpInstance): InstanceId => `${lastPart(zone)}/${name}/${id}` as InstanceId;

/** Null for what cannot be one. */
export function parseInstanceId(id: InstanceId): GcpId | null {
  const parts = /^([a-z]+-[a-z]+\d+-[a-z])\/([a-z](?:[-a-z0-9]{0,61}[a-z0-9])?)\/([1-9]\d{0,19})$/.exec(id);
  const [, zone, name, number] = parts ?? [];
  return zone === undefined || name === undefined || number === undefined ? null : { zone, name, number };
}

export const labelsOf = (instance: GcpInstance): Labels => instance.labels ?? {};

export function describeInstance(instance: GcpInstance): Instance {
  const interfaces = instance.networkInterfaces ?? [];
  const privateIps = interfaces.flatMap(({ networkIP }) => (networkIP === undefined ? [] : [networkIP]));
  const publicIps = interfaces.flatMap(({ accessConfigs = [] }) =>
    accessConfigs.flatMap(({ natIP }) => (natIP === undefined ? [] : [natIP])),
  );
  const labels = labelsOf(instance);
  const host = [...privateIps, ...publicIps][0];
  const port = labels[bookKeys.port];
  return {
    id: idOf(instance),
    name: labels[labelKeys.node] ?? instance.name,
    state: toInstanceState(instance),
    rawState: instance.status,
    ...(["TERMINATED", "STOPPED"].includes(instance.status) && { power: "off" }),
    ...(instance.status === "SUSPENDED" && { power: "suspended" }),
    address: host === undefined || port === undefined ? "" : `${host}:${port}`,
    labels: withoutBook(labels),
    createdAt: Date.parse(instance.creationTimestamp),
    zone: lastPart(instance.zone),
    ...(instance.scheduling?.provisioningModel === "SPOT" && { spot: true }),
    privateIps,
    publicIps,
    facts: { instance: instance.id, hostname: instance.name, size: lastPart(instance.machineType) },
  };
}

/**
 * Google reports TERMINATED for an instance that we stopped, one that shut down by itself, and a preempted spot instance. Our power label
 * tells the first from the others. An unknown status counts as pending, since it is no evidence that the instance is gone.
 */
function toInstanceState(instance: GcpInstance): InstanceState {
  const isStopped = isMeantOff(instance);
  switch (instance.status) {
    case "RUNNING":
      return isStopped ? "stopping" : "running";
    case "STOPPING":
    case "SUSPENDING":
    case "PENDING_STOP":
      return "stopping";
    case "TERMINATED":
    case "STOPPED":
    case "SUSPENDED":
      return isStopped ? "stopped" : "failed";
    case "DEPROVISIONING":
      return "deleting";
    default:
      // PROVISIONING, STAGING, REPAIRING
      return "pending";
  }
}

/** Has Aether switched it off? */
export const isMeantOff = (instance: GcpInstance): boolean => labelsOf(instance)[bookKeys.power] === "off";

/** Is it one that Aether made for this cluster? */
export const belongsToCluster = (instance: GcpInstance, cluster: string): boolean =>
  carries(labelsOf(instance), clusterLabels(cluster));
