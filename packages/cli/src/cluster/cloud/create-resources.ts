/** Creates what the machines of a new cluster need and its file does not name: network, firewall, identity, placement group and load balancer. */
import { fail, type Effect } from "effect/Effect";
import type { CloudResource, ResourceKind } from "@aether/cloud/internal/contract/infrastructure";
import type { CloudError } from "@aether/cloud/internal/contract/provider";
import { hasLeaderCredentials, resourceRequestFor, resourcesToCreate } from "@aether/cloud/internal/contract/resource-request";
import { withAdminSources } from "@aether/core/internal/config/admin-sources";
import { parseCloudSettings, type CloudSettings } from "@aether/core/internal/config/cloud-settings";
import {
  createdResourcesIn,
  withCreatedResources,
  withoutCreatedResources,
  type CreatedResources,
} from "@aether/core/internal/config/created-resources";
import { firstFirewallPorts, webPorts } from "@aether/core/internal/delivery/firewall/declared-ports";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { attempt, ownLabels, provider, toFailure } from "../../base/provider/provider-call.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { createdKeyOf, kindText } from "./resource-text.ts";
import { deleteResources, findResources } from "./delete-resources.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

export interface ResourceOwner {
  readonly name: string;
  readonly id: string;
  /** With the resources that exist so far. */
  readonly configuration: unknown;
}

/** None once a run has created them. */
export const resourcesStillToCreate = (settings: CloudSettings, configuration: unknown): readonly ResourceKind[] =>
  createdResourcesIn(configuration) === undefined ? resourcesToCreate(settings) : [];

/** The journal has the resources before the first machine is ordered, so that every run orders the same machines. */
export async function createResources(
  b: Bootstrap,
  settings: CloudSettings,
  clusterId: string,
): Promise<readonly CloudResource[]> {
  const kinds = resourcesStillToCreate(settings, b.steps.journal.configuration);
  if (kinds.length === 0) return [];
  // Machines that were ordered without the resources keep that order, because only it finds them again.
  const ordered = await provider(b.provider.compute.list(ownLabels(b.steps.journal)));
  if (ordered.length > 0) return [];
  const resources: CloudResource[] = [];
  // Under the old cluster's id each call finds that cluster's resource, and makes only what is missing.
  const id = b.steps.journal.fromBackup?.resourceCreator ?? clusterId;
  let created: CreatedResources = { cluster_id: id };
  for (const kind of kinds) {
    b.steps.inform(`creating the ${kindText(kind)}`);
    // `limitAdminSources` narrows the firewall, once it is known that this computer stays in.
    const open = withAdminSources(b.plan.configuration, undefined);
    const owner = { name: b.plan.name, id, configuration: withCreatedResources(open, created) };
    const asked = await attempt(ensureResource(kind, owner, b.shell));
    if ("done" in asked) {
      resources.push(asked.done);
      created = withResource(created, asked.done);
    } else if (!isOwnersNetwork(kind, asked.error)) throw creationFailure(kind, asked.error);
  }
  const configuration = withCreatedResources(b.plan.configuration, created);
  if (created.firewall !== undefined && namesNetwork(settings)) {
    const remedy = `to keep your own rules, name a firewall in [${settings.provider}]`;
    b.steps.warn(`the file names a network but no firewall, so Aether's firewall decides who reaches the machines; ${remedy}`);
  }
  await b.steps.write({ configuration, cloud: settingsIn(configuration) });
  return resources;
}

/** Such a network may have rules that its owner relies on. Those of Hetzner have none, and Azure's still apply. */
const namesNetwork = ({ aws, gcp }: CloudSettings): boolean =>
  aws.subnets.length > 0 || (gcp.network ?? gcp.subnet) !== undefined;

/** Says so if no leader will open the ports that workloads publish. */
export function warnOfUnkeptResources({ steps }: Bootstrap): void {
  const { configuration } = steps.journal;
  const { firewall, load_balancer: balancer } = createdResourcesIn(configuration) ?? {};
  if (hasLeaderCredentials(settingsIn(configuration))) return;
  const cause = "the nodes have no identity at the vendor";
  if (firewall !== undefined) steps.warn(`${cause}, so open ports other than 80 and 443 yourself, in the firewall ${firewall}`);
  if (balancer !== undefined) steps.warn(`${cause}, so the load balancer has no targets yet`);
}

/** For `--rollback`, once no machine is left. The journal forgets the resources first, so that no later run orders a machine with them. */
export async function rollBackResources({ steps, plan, shell, provider: cloud }: Bootstrap): Promise<void> {
  const { identity } = steps.journal;
  if (identity === null || identity.nodes.some(({ machine }) => machine?.instance != null)) return;
  const { resources } = await findResources(cloud, ownLabels(steps.journal));
  if (resources.length === 0) return;
  const configuration = withoutCreatedResources(steps.journal.configuration);
  await steps.write({ configuration, cloud: settingsIn(configuration) });
  await deleteResources(cloud, resources, (text) => shell.err(`rolling back ${plan.name}: ${text}\n`));
}

export function withResource(created: CreatedResources, { kind, ref, address }: CloudResource): CreatedResources {
  return { ...created, [createdKeyOf(kind)]: ref, ...(address !== undefined && { load_balancer_address: address }) };
}

/** Creates it with the ports of a new cluster. The leader adds those that are declared later. */
export function ensureResource(kind: ResourceKind, owner: ResourceOwner, shell: Shell): Effect<CloudResource, CloudError> {
  const settings = settingsIn(owner.configuration);
  if (kind === "load-balancer" && !hasLeaderCredentials(settings)) {
    const message = `the leader has no identity at ${settings.provider}, so it could put no entrance behind a load balancer`;
    throw new Failure(exit.rejected, message, `docs/guides/providers/${settings.provider}.md says how the nodes get one`);
  }
  const request = resourceRequestFor(owner, settings);
  const { infrastructure } = cloudProvider(owner.name, settings, shell, 1, networkSettingsIn(owner.configuration)?.range);
  const calls = {
    network: () => infrastructure?.ensureNetwork?.(request),
    firewall: () => infrastructure?.ensureFirewall(request, firstFirewallPorts(settings, owner.configuration)),
    identity: () => infrastructure?.ensureIdentity?.(request),
    "placement-group": () => infrastructure?.ensurePlacementGroup?.(request),
    "load-balancer": () => infrastructure?.ensureLoadBalancer(request, webPorts),
  };
  const message = `Aether cannot create a ${kindText(kind)} there`;
  return (
    calls[kind]() ?? fail({ _tag: "Unsupported", capability: "compute", provider: settings.provider, op: "create", message })
  );
}

function settingsIn(configuration: unknown): CloudSettings {
  const settings = parseCloudSettings(configuration);
  if (settings === null) throw new Error("the configuration of a cluster in a cloud has the cloud's settings");
  return settings;
}

/** At Azure, a network with the default name that somebody has made by hand is the one that the file means. */
const isOwnersNetwork = (kind: ResourceKind, error: CloudError): boolean =>
  kind === "network" && error.provider === "azure" && error._tag === "Conflict" && error.kind === "exists";

const waysWithout: Readonly<Record<ResourceKind, string>> = {
  network: "name a network in the vendor's section, or at Hetzner write create_network = false",
  firewall: "name a firewall in the vendor's section, or leave the machines open with [cloud] create_firewall = false",
  identity: "name an identity in the vendor's section, or write [cloud] create_identity = false",
  "placement-group": "name one in [hetzner] placement_group",
  "load-balancer": "remove create_load_balancer",
};

function creationFailure(kind: ResourceKind, error: CloudError): Failure {
  const isOutOfReach = error._tag === "Unsupported" || (error._tag === "Auth" && error.kind === "forbidden");
  if (!isOutOfReach) return toFailure(error);
  const hint =
    `give the credentials the permissions in docs/guides/providers/${error.provider}.md, and run this again\n` +
    `      or, after aether cluster destroy, ${waysWithout[kind]}`;
  return new Failure(exit.rejected, `cannot create the ${kindText(kind)}: ${error.message}`, hint);
}
