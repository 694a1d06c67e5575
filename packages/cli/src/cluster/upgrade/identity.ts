/** The identity that Aether has created for the members has the permissions of the release that made it, and the leader cannot add to them. */
import { resourceRequestFor } from "@aether/cloud/internal/contract/resource-request";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { createdResourcesIn } from "@aether/core/internal/config/created-resources";
import { clientOf, type Api } from "../../base/context/api.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** Gives it those of this release. An operator needs no credentials for the vendor, so a failure is only a warning. */
export async function renewIdentity(api: Api, shell: Shell): Promise<void> {
  const { name, configuration } = await clientOf(api).cluster.get();
  const settings = parseCloudSettings(configuration);
  const created = createdResourcesIn(configuration);
  if (settings === null || created?.identity === undefined) return;
  // Clouds are loaded only for clusters that are in one.
  const { cloudProvider } = await import("../../base/provider/cloud-provider.ts");
  const { ensureResource } = await import("../cloud/create-resources.ts");
  const cluster = { name, id: created.cluster_id, configuration };
  const warn = (cause: string): void => {
    const remedy = `run aether cluster upgrade again with an administrator's credentials for ${settings.provider}`;
    shell.err(`warning: the leader's identity keeps its old permissions: ${cause}; ${remedy}\n`);
  };
  try {
    // With the credentials of another account, `ensureResource` would create an identity there.
    const listing = cloudProvider(name, settings, shell).infrastructure?.list(
      "identity",
      resourceRequestFor(cluster, settings).owner,
    );
    if (listing === undefined || (await provider(listing)).length === 0) return warn("these credentials do not find it");
    await provider(ensureResource("identity", cluster, shell));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    warn(error.message);
  }
}
