/** What a spec asks of the private network (docs/internals/network.md). Agents load this file. */
import type { Fault } from "../../config/toml/file.ts";
import { enginePortsMax, hasLargeRange } from "./fixed-ports.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

/** A node with a router meets this need, and so does one whose workloads are on loopback. */
export const privateNetworkNeed = "private-network";

/** Only a node with a router meets this need. */
export const ownNetworkNeed = "own-network";

/** Whether it gets an interface in every mode, also as a process. */
export const asksForInterface = (template: Template): boolean => findInterfaceKey(template) !== undefined;

/** Whether an enforcing network has anything to say about it. A bridged machine is in a network of the site's. */
export function needsPrivateNetwork({ template, service, application, tenant }: WorkloadSpec): boolean {
  if (template.vm?.network !== undefined) return false;
  return (
    template.ports.length > 0 || (template.uses ?? template.scrapesMetrics ?? service ?? application ?? tenant) !== undefined
  );
}

export const hasMetricsPort = ({ ports }: Template): boolean => ports.some(({ metrics }) => metrics !== undefined);

/** The first of the spec's keys that work only in the private network, as people write it. */
export const findNetworkKey = ({ template, sharedWith }: WorkloadSpec): string | undefined =>
  findInterfaceKey(template)?.written ?? (sharedWith === undefined ? undefined : "shared_with");

function findInterfaceKey({ ownNetwork, internet, ports }: Template) {
  if (hasLargeRange(ports)) return { field: "ports", written: `a range of more than ${enginePortsMax} ports` };
  if (internet === false) return { field: "internet", written: "internet = false" };
  return ownNetwork === true ? { field: "ownNetwork", written: "own_network" } : undefined;
}

export function* privateNetworkFaults({ type, template, sharedWith }: WorkloadSpec): Iterable<Fault> {
  if (sharedWith !== undefined && type === "job")
    yield { path: ["sharedWith"], message: "no workload can use a job", hint: "leave shared_with out" };
  if (sharedWith !== undefined && template.vm?.network !== undefined)
    yield { path: ["sharedWith"], message: "a bridged machine is outside the private network", hint: "leave shared_with out" };
  const key = findInterfaceKey(template);
  if (key === undefined) return;
  const path = ["template", key.field];
  if (template.vm?.engine === "firecracker")
    yield { path, message: `firecracker cannot have ${key.written}`, hint: 'write engine = "qemu"' };
  else if (template.vm?.network !== undefined)
    yield { path, message: "a bridged machine is outside the private network", hint: `leave ${key.written} out` };
}
