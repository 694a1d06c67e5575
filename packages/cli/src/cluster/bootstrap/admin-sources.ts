/**
 * `[network] admin_from` in a bootstrap. Only a daemon can tell from which address this computer calls. So ssh and the API, which both
 * demand a key, stay open until the daemons answer, and are limited before the cluster is formed.
 */
import { adminSourcesIn, findAdminSourcesObstacle, withAdminSources } from "@aether/core/internal/config/admin-sources";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { clientOf } from "../../base/context/api.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { refuseLockout } from "../provision/admin-sources.ts";
import type { ClusterPlan } from "../provision/cluster-plan.ts";
import type { Peers } from "../provision/form.ts";
import type { Identity } from "../provision/identity.ts";
import type { Bootstrap, Steps } from "../provision/steps.ts";
import { networkSectionIn } from "@aether/core/internal/config/network-settings";

export function refuseOpenSsh(configuration: unknown): void {
  const obstacle = findAdminSourcesObstacle(configuration, true);
  if (obstacle !== null) throw new Failure(exit.rejected, obstacle.message, obstacle.hint);
}

/** Before the preflight. A run that follows a refusal may have other addresses, although no other key of a begun bootstrap can change. */
export async function takeAdminSources(steps: Steps, { configuration }: ClusterPlan): Promise<void> {
  const { journal } = steps;
  if (journal.formed) return;
  refuseOpenSsh(configuration);
  const wanted = networkSectionIn(configuration).admin_from;
  if (isSameJson(wanted, networkSectionIn(journal.configuration).admin_from)) return;
  await steps.write({ configuration: withAdminSources(journal.configuration, wanted) });
}

export async function limitAdminSources(
  { steps, plan, shell, waitMs }: Bootstrap,
  { clusterId }: Identity,
  peers: Peers,
): Promise<void> {
  const { configuration, formed } = steps.journal;
  if (formed || adminSourcesIn(configuration) === undefined) return;
  refuseLockout(configuration, await Promise.all(peers.all.map(({ api }) => clientOf(api).health.member({ timeoutMs: waitMs }))));
  if (plan.cloud === null) return;
  const { ensureResource } = await import("../cloud/create-resources.ts");
  await provider(ensureResource("firewall", { name: plan.name, id: clusterId, configuration }, shell));
}
