/** What the service account of a cluster's members may do. It has no permission to change a role or a policy. */
import { labelKeys } from "../contract/labels.ts";
import { resourceName } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";

const verbsByKind: Readonly<Record<string, readonly string[]>> = {
  addresses: ["get", "use"],
  disks: ["create", "delete", "get", "list", "resize", "setLabels", "use"],
  firewalls: ["create", "delete", "get", "list", "update"],
  forwardingRules: ["create", "delete", "get", "list"],
  globalOperations: ["get"],
  images: ["get", "getFromFamily", "useReadOnly"],
  instances: [
    "attachDisk",
    "create",
    "delete",
    "detachDisk",
    "get",
    "list",
    "reset",
    "resume",
    "setLabels",
    "setMetadata",
    "setServiceAccount",
    "setTags",
    "start",
    "stop",
    "use",
  ],
  machineTypes: ["get"],
  networkEndpointGroups: ["attachNetworkEndpoints", "create", "detachNetworkEndpoints", "get", "list", "use"],
  networks: ["updatePolicy", "use"],
  regionBackendServices: ["create", "delete", "get", "list", "update", "use"],
  regionHealthChecks: ["create", "delete", "get", "list", "useReadOnly"],
  regionOperations: ["get"],
  regions: ["get"],
  subnetworks: ["get", "use", "useExternalIp"],
  zoneOperations: ["get"],
};

export const leaderPermissions: readonly string[] = Object.entries(verbsByKind).flatMap(([kind, verbs]) =>
  verbs.map((verb) => `compute.${kind}.${verb}`),
);

/**
 * Limits the role to the cluster's names, for the types whose names a condition can read. Conditions cannot read labels. Without this, the
 * leader could put its SSH key on any machine of the project. Google allows 12 logical operators in one condition.
 */
export function leaderCondition(owner: Labels) {
  const objectPrefix = `${resourceName(owner)}-`;
  const clauses = [
    forType("Instance", namesNode("instances", machinePrefix(owner))),
    forType("Disk", namesNode("disks", machinePrefix(owner))),
    forType("Firewall", hasPrefix("firewalls", objectPrefix)),
    forType("ForwardingRule", hasPrefix("forwardingRules", objectPrefix)),
    forType("BackendService", hasPrefix("backendServices", objectPrefix)),
  ];
  return { title: resourceName(owner), expression: clauses.join(" && ") };
}

/** Whether {@link leaderCondition} admits an instance of this name. */
export function coversInstance(owner: Labels, name: string): boolean {
  const prefix = machinePrefix(owner);
  return name.startsWith(prefix) && name.slice(prefix.length).indexOf("-") <= 0;
}

const machinePrefix = (owner: Labels): string => `${owner[labelKeys.cluster] ?? ""}-`;

const forType = (type: string, demand: string): string => `(resource.type != 'compute.googleapis.com/${type}' || ${demand})`;

const hasPrefix = (collection: string, prefix: string): string =>
  `resource.name.extract('/${collection}/{name}').startsWith('${prefix}')`;

/**
 * The names that Aether gives to nodes have no hyphen, which keeps the cluster `shop` from `shop-staging-n1`. `extract` gives an empty text
 * where the template's suffix does not follow (Google's attribute reference for IAM Conditions).
 */
const namesNode = (collection: string, prefix: string): string =>
  `(${hasPrefix(collection, prefix)} && resource.name.extract('/${collection}/${prefix}{word}-') == '')`;
