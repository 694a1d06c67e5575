/**
 * A change of `[cloud] create_load_balancer`, with the credentials of whoever runs the command. The configuration names a load balancer only
 * while that exists: it is created before the change, and deleted after it. Both steps can be repeated.
 */
import { resourceRequestFor } from "@aether/cloud/internal/contract/resource-request";
import {
  createdResourcesIn,
  hidesVisitorAddresses,
  wantsLoadBalancer,
  withCreatedResources,
} from "@aether/core/internal/config/created-resources";
import type { ClusterAnswer } from "../../base/context/api.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { ensureResource, withResource } from "../cloud/create-resources.ts";
import { deleteResources } from "../cloud/delete-resources.ts";
import type { ClusterPlan } from "../provision/cluster-plan.ts";
import type { Applying } from "./applying.ts";
import { resourceText } from "../cloud/resource-text.ts";
import {
  allowedByRoutes,
  allowedInMaintenance,
  hiddenVisitorRefusal,
  hiddenVisitorWarnings,
  trustedByEntrance,
} from "@aether/core/internal/delivery/ingress/hidden-visitors";
import { readRoutings } from "../../delivery/deploy/targets.ts";
import { readEntrances } from "../../delivery/ingress/entrances.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";

/** The members make the same check, but only once the load balancer exists and is billed. */
export async function checkNewLoadBalancer({ plan: { configuration }, connection: { api }, shell }: Applying): Promise<void> {
  if (!hidesVisitorAddresses(configuration) || createdResourcesIn(configuration)?.load_balancer !== undefined) return;
  const { items: routings } = await readRoutings(api);
  const { entrances } = await readEntrances(api);
  const allowed = routings.flatMap(({ service, fullName = service, routes, maintenance }) => [
    allowedByRoutes(fullName, routes),
    allowedInMaintenance(fullName, maintenance),
  ]);
  const trusted = entrances
    .filter(({ state }) => state !== "closing")
    .map(({ node, settings }) => trustedByEntrance(node, settings));
  const refusal = hiddenVisitorRefusal(configuration, [...allowed, ...trusted]);
  if (refusal !== undefined) throw new Failure(exit.rejected, refusal.message, refusal.hint);
  for (const warning of hiddenVisitorWarnings(configuration, allowed)) shell.err(`warning: ${warning}\n`);
}

/** Returns the plan whose configuration names the load balancer exactly if the file asks for one. */
export async function prepareLoadBalancer(
  { plan, shell, inform: report }: Applying,
  cluster: ClusterAnswer,
): Promise<ClusterPlan> {
  const created = createdResourcesIn(plan.configuration) ?? {
    cluster_id: cluster.recoveries?.[0]?.clusterId ?? cluster.clusterId,
  };
  const { load_balancer: present, load_balancer_address: _address, ...others } = created;
  if (plan.cloud?.createLoadBalancer === false)
    return { ...plan, configuration: withCreatedResources(plan.configuration, others) };
  if (!wantsLoadBalancer(plan.configuration) || present !== undefined) return plan;
  report("creating the load balancer");
  const owner = { name: plan.name, id: created.cluster_id, configuration: plan.configuration };
  const balancer = await provider(ensureResource("load-balancer", owner, shell));
  shell.err(`created the ${resourceText(balancer)}; point your DNS records at it\n`);
  shell.err("it is billed until you apply create_load_balancer = false, also if this command fails\n");
  return { ...plan, configuration: withCreatedResources(plan.configuration, withResource(created, balancer)) };
}

/**
 * The leader cannot change the identity that Aether has created for it. At AWS that names the target group of `[cloud] load_balancer`.
 * One that an older release has made may not use disks.
 */
export async function extendIdentity({ plan, shell, inform: report }: Applying, inForce: unknown): Promise<void> {
  const created = createdResourcesIn(plan.configuration);
  if (plan.cloud === null || created?.identity === undefined) return;
  const { provider: vendor, loadBalancer, volumes } = plan.cloud;
  const before = parseCloudSettings(inForce);
  const getsTargetGroup = vendor === "aws" && loadBalancer !== null && loadBalancer !== before?.loadBalancer;
  const getsDisks = volumes === "cloud" && before?.volumes !== "cloud";
  if (!getsTargetGroup && !getsDisks) return;
  report("updating the leader's permissions");
  await provider(
    ensureResource("identity", { name: plan.name, id: created.cluster_id, configuration: plan.configuration }, shell),
  );
}

export async function deleteUnwantedLoadBalancer({ plan, shell, inform: report }: Applying): Promise<void> {
  const created = createdResourcesIn(plan.configuration);
  if (plan.cloud?.createLoadBalancer !== false || created === undefined) return;
  const cloud = cloudProvider(plan.name, plan.cloud, shell);
  if (cloud.infrastructure === undefined) return;
  const { owner } = resourceRequestFor({ name: plan.name, id: created.cluster_id }, plan.cloud);
  const balancers = await provider(cloud.infrastructure.list("load-balancer", owner));
  await deleteResources(cloud, balancers, report);
  for (const balancer of balancers) shell.err(`deleted the ${resourceText(balancer)}\n`);
}
