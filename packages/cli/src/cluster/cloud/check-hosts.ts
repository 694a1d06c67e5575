/** `aether cloud check` for provider hosts: every host, the spare ones too, and every pair. */
import { checkHosts, type HostCheck } from "@aether/cloud/internal/hosts/checks";
import { verdictOf } from "@aether/cloud/internal/contract/preflight";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { workloadNeedsIn } from "../hosts/preflight.ts";
import type { ClusterPlan } from "../provision/cluster-plan.ts";
import { checkSecrets, type Checked } from "./checks.ts";
import { clusterFolder } from "../../base/home/home.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";

export async function checkInventory(plan: ClusterPlan, settings: HostsSettings, shell: Shell): Promise<readonly Checked[]> {
  const hosts = openHosts(settings, clusterFolder(shell.home, plan.name), shell);
  const needs = workloadNeedsIn(plan.configuration);
  const found: readonly HostCheck[] = await onHosts(() => checkHosts(hosts, settings.inventory, [], "member", needs));
  return [...found, await checkSecrets(plan, shell)].map((check) => ({
    ...check,
    hint: check.hint ?? "",
    verdict: verdictOf(check),
  }));
}
