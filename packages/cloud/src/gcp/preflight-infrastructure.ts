/** Warns of what bootstrap will not be able to make beside the machines. It refuses nothing, because a cluster can start without. */
import { asked } from "../contract/asked.ts";
import type { ResourceKind } from "../contract/infrastructure.ts";
import { distinct, warned } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { projectOf, toResourcePath } from "./preflight-network.ts";
import type { Place } from "./preflight-parts.ts";

const permissions: Readonly<Record<ResourceKind, readonly string[]>> = {
  firewall: ["compute.firewalls.create", "compute.networks.updatePolicy", "compute.globalOperations.get"],
  identity: [
    "iam.roles.create",
    "iam.serviceAccounts.create",
    "iam.serviceAccounts.setIamPolicy",
    "resourcemanager.projects.setIamPolicy",
  ],
  "load-balancer": ["addresses", "forwardingRules", "networkEndpointGroups", "regionBackendServices", "regionHealthChecks"].map(
    (kind) => `compute.${kind}.create`,
  ),
  network: [],
  "placement-group": [],
};

const hint = "docs/guides/providers/gcp.md has the permissions, and shows how to use one of your own";

export async function infrastructureChecks(place: Place, signal: AbortSignal): Promise<readonly PreflightCheck[]> {
  const { api, makes = [] } = place;
  const wanted = makes.flatMap((kind) => permissions[kind]);
  if (wanted.length === 0) return [];
  const held = await asked(() => api.heldOnProject(wanted, signal));
  if (held.kind !== "found") {
    const enable = `gcloud services enable --project ${place.project} iam.googleapis.com cloudresourcemanager.googleapis.com`;
    return [warned("the project's services", held.message, enable)];
  }
  const checks = makes.flatMap((kind) => {
    const lacking = permissions[kind].filter((permission) => !held.value.includes(permission));
    return lacking.length === 0 ? [] : warned(`the ${kind}`, `Aether cannot make it without ${lacking.join(", ")}`, hint);
  });
  return makes.includes("identity") ? [...checks, ...sharedVpcChecks(place)] : checks;
}

const sharedVpcChecks = (place: Place): readonly PreflightCheck[] =>
  distinct(place.machines, ({ networks }) => networks)
    .filter((network) => projectOf(toResourcePath(place, network)) !== place.project)
    .map((network) =>
      warned(
        "the identity",
        `${network} is in another project, where the leader will have no rights`,
        "set [gcp] service_account and tags",
      ),
    );
