/** What `aether deploy compose.yaml` does besides deploying a blueprint. */
import { networkFeatureLevel, networkSectionIn } from "@aether/core/internal/config/network-settings";
import type { Blueprint, Choices } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { clientOf, type Api } from "../../base/context/api.ts";
import { readFeatureLevel } from "../../base/context/require-feature-level.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withAbsolutePaths } from "../../workloads/workload/file.ts";
import { storeSecrets, type StoredSecret } from "./secrets.ts";
import { readClusterNetwork, usualNetwork } from "./cluster-network.ts";
import { findingText, importProject, type Imported } from "./load.ts";
import { allItems } from "../../base/context/list-items.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { warn } from "../../workloads/workload/warnings.ts";
import { listStoredVolumes } from "./convert/stored-volumes.ts";
import { fitLimits, targetAt } from "./fit-limits.ts";

export interface ComposeBlueprint extends Blueprint {
  /** Call it once the cluster has accepted the plan. */
  readonly storeSecrets: (api: Api, dryRun: boolean) => Promise<readonly StoredSecret[]>;
  /** The blueprint as this cluster can take it. */
  readonly forCluster: (api: Api, ownTenant?: string) => Promise<Blueprint>;
}

export function readComposeBlueprint(call: Invocation, shell: Shell, choices: Choices): ComposeBlueprint {
  const imported = importProject(call, shell.env, choices, undefined, undefined, usualNetwork);
  const complete = completeBlueprint(imported);
  const withStoredVolumes = async (api: Api, isTenant: boolean): Promise<Blueprint> => {
    const hasVolumes = [...complete.services, ...(complete.jobs ?? [])].some(
      ({ workload }) => workload.file.volumes !== undefined,
    );
    const volumes = hasVolumes ? (await allItems(api, volumesRoute, {})).items : [];
    const stored = listStoredVolumes(complete.name, volumes, complete.renames);
    const isBelowLevel7 = hasVolumes && (await readFeatureLevel(api)) < 7;
    const destination = { volumes: stored, isBelowLevel7, isTenant };
    const network = await readClusterNetwork(api, complete);
    const again = completeBlueprint(importProject(call, shell.env, choices, undefined, destination, network));
    warn(
      shell,
      again.warnings.filter((warning) => !complete.warnings.includes(warning)),
    );
    return again;
  };
  let fitted: Promise<Blueprint> | undefined;
  return {
    ...complete,
    storeSecrets: (api, dryRun) => storeSecrets(imported, api, shell, dryRun),
    forCluster: (api, ownTenant) =>
      (fitted ??= withStoredVolumes(api, ownTenant !== undefined)
        .then((blueprint) => fitToCluster(blueprint, api, shell))
        .then((blueprint) => fitLimits(blueprint, targetAt(api, ownTenant), shell))),
  };
}

function completeBlueprint({ blueprint, notes, path }: Imported): Blueprint {
  const located = <T extends { readonly workload: ParsedWorkload }>(each: T): T => ({
    ...each,
    workload: withAbsolutePaths(path, each.workload),
  });
  const told = notes.filter(({ kind }) => kind !== "local" && kind !== "secret");
  const warnings = [...told.map((note) => `${findingText(note)}; ${note.remedy}`), ...blueprint.warnings];
  return { ...blueprint, services: blueprint.services.map(located), jobs: (blueprint.jobs ?? []).map(located), warnings };
}

/** A cluster below feature level 7 knows no private ports. It took Compose files before, so it goes on doing that, with a warning. */
async function fitToCluster(blueprint: Blueprint, api: Api, shell: Shell): Promise<Blueprint> {
  const ports = blueprint.services.flatMap(({ workload }) => workload.file.ports ?? []);
  if (ports.every((port) => port.private === undefined)) return blueprint;
  if ((await readFeatureLevel(api)) >= networkFeatureLevel) {
    await warnOfClearTraffic(api, shell);
    return blueprint;
  }
  if (ports.some((port) => port.private === true))
    shell.err(
      `warning: this cluster is below feature level ${networkFeatureLevel}, so the ports that are not published stay OPEN at their nodes' ` +
        "addresses, also behind ufw or firewalld; upgrade it, then deploy again: aether cluster upgrade --help\n",
    );
  return { ...blueprint, services: blueprint.services.map((each) => ({ ...each, workload: withoutPrivateKey(each.workload) })) };
}

/** A tenant's people may not read the cluster's configuration, and could not change it. */
async function warnOfClearTraffic(api: Api, shell: Shell): Promise<void> {
  const cluster = await clientOf(api)
    .cluster.get()
    .catch(() => undefined);
  if (cluster?.configuration === undefined || cluster.provider === "local") return;
  if (networkSectionIn(cluster.configuration).mode === undefined)
    warn(shell, ["traffic between nodes is not encrypted; turn on the private network: aether network count"]);
}

function withoutPrivateKey(workload: ParsedWorkload): ParsedWorkload {
  const ports = workload.file.ports?.map(({ private: _private, ...port }) => port);
  return { ...workload, file: { ...workload.file, ...(ports && { ports }) } };
}
