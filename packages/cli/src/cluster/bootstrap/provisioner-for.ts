import type { ClusterPlan } from "../provision/cluster-plan.ts";
import { localProvisioner, type Provisioner } from "../provision/provisioner.ts";

/** The provisioner of the plan's provider. */
export async function provisionerFor({ cloud, hosts }: ClusterPlan): Promise<Provisioner> {
  if (hosts !== undefined) return (await import("../hosts/hosts-provisioner.ts")).makeHostsProvisioner(hosts);
  if (cloud === null) return localProvisioner;
  const { makeCloudProvisioner } = await import("../cloud/cloud-provisioner.ts");
  return makeCloudProvisioner(cloud);
}
