/** What `aether apply` does for the Compose projects among its files, as `aether deploy` would. */
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import type { Api } from "../../base/context/api.ts";
import { refuseTakenPorts } from "../../delivery/deploy/taken-ports.ts";
import type { MadePlan } from "../../sources/plan.ts";

export function requireFreePorts({ plan, projects }: MadePlan): void {
  const services = plan.changes
    .filter(({ kind, name }) => kind === "application" && projects.some((project) => project.name === name))
    .flatMap(({ deployments = [] }) => deployments.map((id) => ({ name: serviceOf(id), action: "release" }) as const));
  refuseTakenPorts(plan.fit.waiting, { services });
}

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
