/** What `aether apply` does for the Compose projects among its files, as `aether deploy` would. */
import type { Api } from "../../base/context/api.ts";
import type { MadePlan } from "../../sources/plan.ts";

/**
 * A changed secret restarts its users, so it is stored only when the cluster has taken the commit. A new one comes first, because no
 * instance of the release could start without it.
 */
export async function commitWithSecrets<Written>(
  { projects, newSecrets }: Pick<MadePlan, "projects" | "newSecrets">,
  api: Api,
  commit: () => Promise<Written>,
): Promise<Written> {
  for (const project of projects) await project.storeSecrets(api, false, newSecrets);
  const written = await commit();
  for (const project of projects) {
    await project.storeSecrets(api, false);
    await project.rememberWarnings();
  }
  return written;
}
