/**
 * What a template asks of a node besides room. The node checks each before it bids (docs/internals/workloads.md).
 * Agents load this file, so it imports nothing of Effect, and therefore not the key table.
 */
import { cloudMetadataNeed } from "./cloud-metadata.ts";
import { ownNetworkNeed, privateNetworkNeed } from "./private-network.ts";
import { fixedPortKeys } from "./fixed-ports.ts";
import { devicePaths, extraCapabilities, hasContainerNetwork, listHostAccess } from "./privileges.ts";
import { secretPathsOf } from "./secrets.ts";
import { driverNeed } from "./storage.ts";
import type { Template } from "./spec.ts";

/** `levelNeeds` name the template's newer keys. Members pass them (required-capabilities.ts); an agent that has the template needs none. */
export function listNeeds(template: Template, tenant: string | undefined, levelNeeds: readonly string[]): readonly string[] {
  const { kind, user, vm, ports, volumes, mounts } = template;
  return [
    ...new Set([
      vm?.engine ?? kind,
      ...requiredPrograms(template).map((program) => `program:${program}`),
      ...(kind === "process" && user !== undefined ? [`user:${user}`] : []),
      ...fixedPortKeys(ports).map((port) => portNeed(port, hasContainerNetwork(template))),
      ...volumes.map(driverNeed),
      ...volumes.flatMap(({ owner }) => (owner === undefined ? [] : `user:${owner}`)),
      ...(kind === "process" && volumes.some(({ readOnly }) => readOnly === true) ? [readOnlyVolumesNeed] : []),
      ...((template.uses ?? template.dns) === undefined ? [] : ["names"]),
      ...levelNeeds,
      ...mounts.map(({ source }) => `folder:${source}`),
      ...devicePaths(template).map((path) => `device:${path}`),
      ...(template.container?.cdiDevices ?? []).map((name) => `cdi:${name}`),
      ...extraCapabilities(template).map((name) => `capability:${name}`),
      ...(template.processors === undefined ? [] : [`processor:${template.processors.join(",")}`]),
      ...listHostAccess(template).map((access) => `host-access:${access}`),
      ...(template.cloudMetadata === true ? [cloudMetadataNeed] : []),
      ...(kind === "vm" && mounts.length > 0 ? ["virtiofs"] : []),
      ...(vm?.firmware === undefined ? [] : [vm.secureBoot === true ? "secure-boot" : "uefi"]),
      ...(vm?.cpuModel === undefined ? [] : [`machine-model:${vm.cpuModel}`]),
      ...(vm?.tpm === undefined ? [] : ["tpm"]),
      ...secretPathsOf(template, tenant).map((path) => `secret:${path}`),
    ]),
  ];
}

/** Resolvers have port 53 at single addresses of most nodes. That keeps it from a program of the host, but not from being published. */
const portNeed = (key: string, isPublished: boolean): string =>
  isPublished && key.startsWith("53/") ? `port:${key}/published` : `port:${key}`;

/** Of a process with a read-only volume. The agent tries the program out. */
export const readOnlyVolumesNeed = "program:/usr/bin/unshare";

/** The need by which a bid asks for each feature that a node tries out first. A bid does not wait for the trial. */
export const triedNeeds = {
  "read-only-volumes": readOnlyVolumesNeed,
  containers: "container",
  machines: "qemu",
  tpm: "tpm",
} as const;

const needsWithTrial: ReadonlySet<string> = new Set([...Object.values(triedNeeds), privateNetworkNeed, ownNetworkNeed]);
/** Until its first trial has ended, a node answers such a need with `uncheckedLack`. */
export const hasTrial = (need: string): boolean => needsWithTrial.has(need);

export function listTriedFeatures({ kind, vm, volumes }: Template): readonly (keyof typeof triedNeeds)[] {
  if (kind === "container") return ["containers"];
  if (kind === "process") return volumes.some(({ readOnly }) => readOnly === true) ? ["read-only-volumes"] : [];
  if (vm?.engine !== "qemu") return [];
  return vm.tpm === true ? ["machines", "tpm"] : ["machines"];
}

export const listTriedNeeds = (template: Template): readonly string[] =>
  listTriedFeatures(template).map((feature) => triedNeeds[feature]);

/** Nodes give these to instances. They lie below the ports that Linux gives to outgoing connections. */
export const dynamicPorts = [20_000, 32_000] as const;

/** The DNS resolver's port on an agent that cannot bind port 53. It lies below the ports that workloads get. */
export const unprivilegedDnsPort = 10_053;

export const portKey = (port: number, protocol: string): string => `${port}/${protocol === "udp" ? "udp" : "tcp"}`;

/** A relative path names a file that the workload brings. */
function requiredPrograms({ kind, command, init, artifact }: Template): readonly string[] {
  if (kind !== "process") return [];
  // Init may install the command's program.
  const [program] = init?.command ?? command;
  if (program === undefined) return /\.jar$/i.test(artifact?.name ?? "") ? ["java"] : [];
  // Only the node that runs the instance learns a secret.
  if (program.includes("${secrets:")) return [];
  // Viewers read what a workload needs, and a word with a space may be a whole command line.
  if (/\s/.test(program)) return [];
  return program.startsWith("/") || !program.includes("/") ? [program] : [];
}
