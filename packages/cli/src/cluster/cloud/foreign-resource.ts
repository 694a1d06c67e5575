/** An identity that Aether has made has permissions only in its own project or resource group. */
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";

/** An image or a network of new machines that lies elsewhere. Undefined also if the file names another identity. */
export function findForeignResource({ provider, image, gcp, azure }: CloudSettings, identity: string): string | undefined {
  if (provider === "gcp" && gcp.service_account === identity)
    return [image ?? undefined, gcp.network, gcp.subnet].find((name = "") => isOfOtherProject(name, identity));
  if (provider === "azure" && azure.identity === identity) {
    const group = resourceGroupOf(identity) ?? azure.resource_group?.toLowerCase();
    const isOfOtherGroup = (id = ""): boolean => {
      const ownGroup = resourceGroupOf(id);
      return ownGroup !== undefined && ownGroup !== group;
    };
    return [image ?? undefined, azure.subnet, azure.security_group].find(isOfOtherGroup);
  }
  return undefined;
}

/** Google's projects of public images have names that end in "-cloud". */
function isOfOtherProject(name: string, serviceAccount: string): boolean {
  const project = (/(?:^|\/)projects\/([^/]+)\//.exec(name) ?? /^([^/]+)\/[^/]+$/.exec(name))?.[1];
  return project !== undefined && !project.endsWith("-cloud") && !serviceAccount.includes(`@${project}.`);
}

const resourceGroupOf = (id: string): string | undefined => /\/resourcegroups\/([^/]+)\//.exec(id.toLowerCase())?.[1];
