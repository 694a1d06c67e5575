/** Our kinds, and what their statuses share. definitions.ts has their schemas. */
import type { KubeObject, Resource } from "../kube/objects.ts";

export const group = "aether.infra";
/** Cluster API's controllers have rights in this group, and clusterctl expects providers there. */
export const providerGroup = "infrastructure.cluster.x-k8s.io";
export const version = "v1alpha1";

const resource = (inGroup: string, kind: string): Resource => ({
  apiVersion: `${inGroup}/${version}`,
  kind,
  plural: kind.toLowerCase() + (kind.endsWith("s") ? "es" : "s"),
});

export const virtualDeployments = resource(group, "AetherVirtualDeployment");
export const volumeMigrations = resource(group, "VMVolumeMigration");
/** Helm does not add CRDs in an upgrade, and a new image may run with old roles. The machines must not wait for the kinds of sites. */
const optional = (kind: string): Resource => ({ ...resource(group, kind), isOptional: true });
export const bondFlips = optional("BondModeFlipPlan");
export const replicationUpgrades = optional("ReplicationUpgrade");
export const edgeProfiles = optional("EdgeProfile");
export const clusterStatuses = resource(group, "AetherClusterStatus");
export const nodeStatuses = resource(group, "AetherNodeStatus");
export const aetherClusters = resource(providerGroup, "AetherCluster");
export const aetherClusterTemplates = resource(providerGroup, "AetherClusterTemplate");
export const aetherMachines = resource(providerGroup, "AetherMachine");
export const aetherMachineTemplates = resource(providerGroup, "AetherMachineTemplate");

export interface Condition {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration: number;
  readonly lastTransitionTime: string;
}

export interface Status {
  readonly observedGeneration?: number;
  readonly conditions?: readonly Condition[];
  /** Of the Aether cluster in which the object has a machine. */
  readonly clusterId?: string;
}

export const readyOf = ({ status }: KubeObject<unknown, Status>): Condition | undefined =>
  status?.conditions?.find(({ type }) => type === "Ready");

/** Of `status.addresses`, as Cluster API has them. */
export interface Address {
  readonly type: "Hostname" | "InternalIP";
  readonly address: string;
}
