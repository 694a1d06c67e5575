/** What `aether apply` does for the Compose projects among its files, as `aether deploy` would. */
import type { Api } from "../../base/context/api.ts";
import type { MadePlan } from "../../sources/plan.ts";

/**
 * A changed secret restarts its users, so it is stored only when the cluster has taken the commit. A new one comes first, because no
 * instance of the release could start without it. So does a value that goes with a release: it waits for the commit.
 */
export async function commitWithSecrets<Written>(
  { projects, newSecrets, values }: Pick<MadePlan, "projects" | "newSecrets" | "values">,
  api: Api,
  commit: () => Promise<Written>,
): Promise<Written> {
  const only = [...newSecrets, ...(values.changedSecrets ?? [])];
  for (const project of projects) await project.storeSecrets(api, { only });
  const written = await commit();
  for (const project of projects) await project.storeSecrets(api, { atOnce: true });
  return written;
}
