/** Converts an EC2 instance to the providers' common `Instance`. */
import { bookKeys, withoutBook } from "../contract/derivation.ts";
import { carries, clusterLabels, labelKeys } from "../contract/labels.ts";
import type { Instance, InstanceId, InstanceState } from "../contract/provider.ts";
import type { Ec2Instance } from "./ec2.ts";

/** What exists; what is `terminated` stays in lists for an hour and is gone all the same. */
export const livingStates: readonly string[] = ["pending", "running", "stopping", "stopped", "shutting-down"];

export function describeInstance(instance: Ec2Instance): Instance {
  const { Name: hostname = "", ...tags } = instance.labels;
  const host = instance.privateIp === "" ? instance.publicIp : instance.privateIp;
  const port = tags[bookKeys.port];
  return {
    id: instance.id as InstanceId,
    name: tags[labelKeys.node] ?? hostname,
    state: toInstanceState(instance),
    rawState: instance.state,
    ...(instance.state === "stopped" && { power: instance.reason.includes("Hibernate") ? "suspended" : "off" }),
    address: host === "" || port === undefined ? "" : `${host}:${port}`,
    labels: withoutBook(tags),
    createdAt: instance.createdAt,
    zone: instance.zone,
    privateIps: instance.privateIp === "" ? [] : [instance.privateIp],
    publicIps: instance.publicIp === "" ? [] : [instance.publicIp],
    ...(instance.isSpot ? { canStop: false, spot: true } : {}),
    facts: { instanceId: instance.id, hostname, size: instance.size },
  };
}

function toInstanceState({ state, reason }: Ec2Instance): InstanceState {
  switch (state) {
    case "running":
      return "running";
    case "stopping":
      return "stopping";
    case "stopped":
      // A stop through the API, by anybody, is `stopped`. A shutdown by the guest or by AWS is `failed`.
      return reason === "" || reason.startsWith("Client.User") ? "stopped" : "failed";
    case "shutting-down":
    case "terminated":
      return "deleting";
    default:
      return "pending";
  }
}

/** Is it one that Aether made for this cluster? */
export const belongsToCluster = (instance: Ec2Instance, cluster: string): boolean =>
  carries(instance.labels, clusterLabels(cluster));
