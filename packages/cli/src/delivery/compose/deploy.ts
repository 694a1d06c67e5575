/** What `aether deploy` and `aether apply` do with a Compose file, besides deploying a blueprint. */
import { networkSectionIn } from "@aether/core/internal/config/network-settings";
import type { Blueprint, Choices } from "@aether/core/internal/delivery/blueprint/parse";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { readContexts } from "../../base/context/contexts.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { confirmEmptyStart } from "./empty-start.ts";
import { storeSecrets, type StoredSecret, type StoreOptions } from "./secrets.ts";
import { findDroppedVariables } from "@aether/node/internal/delivery/compose/dropped-variables";
import { convertDraft, convertForCluster } from "@aether/node/internal/delivery/compose/for-cluster";
import {
  listPlanLines,
  listWarnedNotes,
  type ComposeInput,
  type Imported,
} from "@aether/node/internal/delivery/compose/to-blueprint";
import type { Pins } from "../../workloads/workload/pin.ts";
import { warn } from "../../workloads/workload/warnings.ts";
import { readClusterState } from "./cluster-state.ts";
import { readSecretVariables } from "./cluster-secrets.ts";
import { thisComputer } from "./computer.ts";
import { readImages } from "./images.ts";
import { findingText, locateBlueprint, nameFiles, orRefuse, readInput, refuseUnset } from "./load.ts";

export interface ComposeBlueprint extends Blueprint {
  /** Call it once the cluster has accepted the plan. */
  readonly storeSecrets: (api: Api, options: StoreOptions) => Promise<readonly StoredSecret[]>;
  /** Asks before a service starts under another host name than its data, or without the files of a bound folder. Call it after `forCluster`. */
  readonly confirmEmptyStart: () => Promise<void>;
  /** Asks before a host loses a route that its labels no longer give. Call it after `forCluster`. */
  readonly confirmClosedRoutes: (isAgreed: boolean) => Promise<void>;
  /** What has become of binds, ports and names. Call it after `forCluster`. */
  readonly listPlanLines: () => readonly string[];
  /** The blueprint as this cluster can take it. Only its warnings hold there. */
  readonly forCluster: (api: Api, ownTenant?: string, pins?: Pins) => Promise<Blueprint>;
}

/** The cluster's secrets are read first, because a project may demand a variable that only they have. */
export async function readComposeFile(call: Invocation, shell: Shell, choices: Choices): Promise<ComposeBlueprint> {
  const computer = thisComputer(shell.env);
  const request = nameFiles(call, computer);
  const connection = (await readContexts(shell.home)).contexts.length === 0 ? undefined : await connect(call, shell);
  const reading = readSecretVariables(request, computer, shell, { connection, choices });
  return readComposeBlueprint(call, shell, choices, readImages, await reading.finally(() => connection?.close()));
}

export function readComposeBlueprint(
  call: Invocation,
  shell: Shell,
  choices: Choices,
  findImages = readImages,
  secretVariables: Shell["env"] = {},
): ComposeBlueprint {
  const computer = thisComputer(shell.env);
  const input = readInput({ ...nameFiles(call, computer), secretVariables }, computer, choices);
  return prepareProject(input, shell, () => call.switched("start-empty"), findImages);
}

export function prepareProject(
  input: ComposeInput,
  shell: Shell,
  mayStartEmpty: () => boolean,
  findImages = readImages,
): ComposeBlueprint {
  let imported = orRefuse(() => convertDraft(input));
  const draft = completeBlueprint(imported);
  const convert = async (api: Api, ownTenant: string | undefined, pins: Pins | undefined): Promise<Blueprint> => {
    const cluster = await readClusterState(api, draft, ownTenant);
    refuseUnset([...input.project.unset, ...findDroppedVariables(input, cluster)]);
    const images = await findImages(locateBlueprint(imported), shell, { api, tenant: draft.tenant ?? ownTenant, pins });
    imported = orRefuse(() => convertForCluster({ input, draft: imported, cluster }, images));
    const blueprint = completeBlueprint(imported);
    if (hasPrivateKey(blueprint)) await warnOfClearTraffic(api, shell);
    return blueprint;
  };
  let fitted: Promise<Blueprint> | undefined;
  return {
    ...draft,
    storeSecrets: (api, options) => storeSecrets(imported, api, shell, options),
    confirmEmptyStart: async () => (mayStartEmpty() ? undefined : confirmEmptyStart(imported, shell)),
    confirmClosedRoutes: async (isAgreed) => {
      const closed = imported.routeChanges.filter(({ kind }) => kind === "closed");
      if (closed.length > 0) await confirm(shell, printable(closed.map(({ text }) => text).join("; ")), isAgreed);
    },
    listPlanLines: () => listPlanLines(imported).map(printable),
    forCluster: (api, ownTenant, pins) => (fitted ??= convert(api, ownTenant, pins)),
  };
}

function completeBlueprint(imported: Imported): Blueprint {
  const notes = listWarnedNotes(imported).map((note) => `${findingText(note)}; ${note.remedy}`);
  return { ...locateBlueprint(imported), warnings: [...notes, ...imported.blueprint.warnings] };
}

const hasPrivateKey = ({ services }: Blueprint): boolean =>
  services.some(({ workload }) => workload.file.ports?.some((port) => port.private !== undefined));

/** A tenant's people may not read the cluster's configuration, and could not change it. */
async function warnOfClearTraffic(api: Api, shell: Shell): Promise<void> {
  const cluster = await clientOf(api)
    .cluster.get()
    .catch(() => undefined);
  if (cluster?.configuration === undefined || cluster.provider === "local") return;
  if (networkSectionIn(cluster.configuration).mode === undefined)
    warn(shell, ["traffic between nodes is not encrypted; turn on the private network: aether cluster protect"]);
}
