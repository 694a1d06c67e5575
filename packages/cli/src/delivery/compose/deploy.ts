/** What `aether deploy compose.yaml` does besides deploying a blueprint. */
import { networkSectionIn } from "@aether/core/internal/config/network-settings";
import type { Blueprint, Choices } from "@aether/core/internal/delivery/blueprint/parse";
import { levelFor } from "@aether/core/internal/kernel/features";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { clientOf, type Api } from "../../base/context/api.ts";
import { clusterSupports } from "../../base/context/require-feature-level.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { confirmEmptyStart } from "./empty-start.ts";
import { storeSecrets, type StoredSecret } from "./secrets.ts";
import { grantRemedy, readClusterNetwork, usualNetwork } from "./cluster-network.ts";
import { findingText, importProject, locateBlueprint, type Imported } from "./load.ts";
import { allItems } from "../../base/context/list-items.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { warn } from "../../workloads/workload/warnings.ts";
import { listStoredVolumes } from "./convert/stored-volumes.ts";
import { readClusterImages, unreadImages } from "./images.ts";
import { fitLimits, readRunningSpecs, targetAt, toTemplates } from "./fit-limits.ts";
import { withholdLabelRoutes } from "./withheld-routes.ts";

export interface ComposeBlueprint extends Blueprint {
  /** Call it once the cluster has accepted the plan. */
  readonly storeSecrets: (api: Api, dryRun: boolean) => Promise<readonly StoredSecret[]>;
  /** Asks before a bound folder with files starts empty. Call it after `forCluster`. */
  readonly confirmEmptyStart: () => Promise<void>;
  /** The blueprint as this cluster can take it. Only its warnings hold there. */
  readonly forCluster: (api: Api, ownTenant?: string) => Promise<Blueprint>;
}

export function readComposeBlueprint(
  call: Invocation,
  shell: Shell,
  choices: Choices,
  readImages = readClusterImages,
): ComposeBlueprint {
  // Until the cluster is asked, the application is taken to have no grant.
  const assumed = { ...usualNetwork, hostNetworkRemedy: grantRemedy(choices.name ?? "APPLICATION") };
  let imported = importProject(call, shell.env, choices, undefined, undefined, assumed);
  const complete = completeBlueprint(imported);
  const convertForCluster = async (api: Api, ownTenant: string | undefined): Promise<Blueprint> => {
    // Also where an operator deploys for a tenant, whose containers could swap a mounted part of a volume for a link.
    const isTenant = (complete.tenant ?? ownTenant) !== undefined;
    const network = await readClusterNetwork(api, complete, isTenant);
    const volumes = listStoredVolumes(complete.name, (await allItems(api, volumesRoute, {})).items, complete.renames);
    const specs = await readRunningSpecs(api, complete);
    const running = toTemplates(specs);
    const destination = { volumes, running, lacksMountOptions: !network.supports("mountOptions"), isTenant };
    // A cluster of 0.6.0 gets the file as that release converted it, so that nothing restarts.
    const images = network.supports("processors")
      ? await readImages(complete, shell, api, ownTenant)
      : unreadImages(complete, `the cluster is below feature level ${levelFor("processors")}`);
    const convert = (withholdsLabelRoutes: boolean): Imported =>
      importProject(call, shell.env, choices, undefined, destination, { ...network, withholdsLabelRoutes }, images);
    imported = convert(false);
    if (!call.switched("label-routes"))
      imported = (await withholdLabelRoutes(api, imported.blueprint, [...specs.values()], () => convert(true))) ?? imported;
    return completeBlueprint(imported);
  };
  let fitted: Promise<Blueprint> | undefined;
  return {
    ...complete,
    storeSecrets: (api, dryRun) => storeSecrets(imported, api, shell, dryRun),
    confirmEmptyStart: async () => (call.switched("start-empty") ? undefined : confirmEmptyStart(imported, shell)),
    forCluster: (api, ownTenant) =>
      (fitted ??= convertForCluster(api, ownTenant)
        .then((blueprint) => fitToCluster(blueprint, api, shell))
        .then((blueprint) => fitLimits(blueprint, targetAt(api, ownTenant), shell))),
  };
}

function completeBlueprint(imported: Imported): Blueprint {
  const { blueprint, notes } = imported;
  const told = notes.filter(({ kind }) => kind !== "local" && kind !== "secret");
  const warnings = [...told.map((note) => `${findingText(note)}; ${note.remedy}`), ...blueprint.warnings];
  return { ...locateBlueprint(imported), warnings };
}

/** A cluster below feature level 7 knows no private ports. It took Compose files before, so it goes on doing that, with a warning. */
async function fitToCluster(blueprint: Blueprint, api: Api, shell: Shell): Promise<Blueprint> {
  const ports = blueprint.services.flatMap(({ workload }) => workload.file.ports ?? []);
  if (ports.every((port) => port.private === undefined)) return blueprint;
  if (await clusterSupports(api, "privatePorts")) {
    await warnOfClearTraffic(api, shell);
    return blueprint;
  }
  if (ports.some((port) => port.private === true))
    shell.err(
      `warning: this cluster is below feature level ${levelFor("privatePorts")}, so the ports that are not published stay OPEN at their nodes' ` +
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
