/** The actions of Azure's access control that Aether needs, by purpose. */
import type { ResourceKind } from "../contract/infrastructure.ts";

/** The permissions that the provider needs in the resource group. Those for a subnet, a security group or an identity are checked there. */
export const neededActions: readonly string[] = [
  ...["read", "write", "delete", "start/action", "powerOff/action", "deallocate/action", "restart/action"].map(
    (verb) => `Microsoft.Compute/virtualMachines/${verb}`,
  ),
  ...["read", "write", "delete"].map((verb) => `Microsoft.Compute/disks/${verb}`),
  ...["read", "write", "delete", "join/action"].map((verb) => `Microsoft.Network/networkInterfaces/${verb}`),
  ...["read", "write", "delete", "join/action"].map((verb) => `Microsoft.Network/publicIPAddresses/${verb}`),
  "Microsoft.Resources/tags/write",
];

const actionsOn = (type: string, ...verbs: readonly string[]): readonly string[] =>
  verbs.map((verb) => `Microsoft.${type}/${verb}`);

/** The role of the identity that Aether makes. It can neither grant roles nor give machines another identity. */
export const leaderActions: readonly string[] = [
  ...neededActions,
  ...actionsOn("Compute", "images/read", "galleries/images/read", "galleries/images/versions/read", "locations/operations/read"),
  ...actionsOn("Compute", "virtualMachines/attachDetachDataDisks/action", "locations/diskOperations/read", "skus/read"),
  ...actionsOn("Network", "locations/operations/read"),
  ...actionsOn("Network/virtualNetworks", "read", "subnets/join/action", "joinLoadBalancer/action"),
  ...actionsOn("Network/networkSecurityGroups", "read", "write", "join/action"),
  ...actionsOn("Network/loadBalancers", "read", "write", "backendAddressPools/read", "backendAddressPools/write"),
];

/** What bootstrap and destroy need in the resource group for each resource that Aether makes. */
export const makingActions: Readonly<Record<ResourceKind, readonly string[]>> = {
  network: actionsOn("Network/virtualNetworks", "write", "delete"),
  firewall: actionsOn("Network/networkSecurityGroups", "write", "delete"),
  "placement-group": [],
  "load-balancer": actionsOn("Network/loadBalancers", "read", "write", "delete"),
  identity: ["ManagedIdentity/userAssignedIdentities", "Authorization/roleDefinitions", "Authorization/roleAssignments"].flatMap(
    (type) => actionsOn(type, "write", "delete"),
  ),
};

/** The services that a subscription must register before it can have a machine. */
export const machineServices: readonly string[] = ["Microsoft.Compute", "Microsoft.Network"];
