/** The rules of a changed cluster file: what may change, and that the later of two concurrent changes is refused. */
import { compareConfigurations } from "../../config/changes.ts";
import { parseCloudSettings } from "../../config/cloud-settings.ts";
import { parseMemberSettings } from "../../config/member-settings.ts";
import { keepOmittedKeys } from "../../config/default-keys.ts";
import { levelSupports, refuseFeature } from "../../kernel/features.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import { mayLive } from "../cloud-instance/transitions.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import { isCloud } from "../../kernel/grammar.ts";
import type { World } from "../../kernel/world.ts";
import type { ConfigureCluster } from "./commands.ts";
import { ClusterConfigured } from "./events.ts";
import { adminSourcesRefusal, networkRefusal } from "./port-policy.ts";
import { clusters, type ClusterRow } from "./state.ts";
import { keepCreatedResources } from "../../config/created-resources.ts";
import { poolsRefusal } from "./pool-changes.ts";
import { usesMergedRetention, volumeBackupIn } from "../../config/volume-backup-section.ts";

export function decideConfigure(world: World, command: typeof ConfigureCluster.Type): Decision {
  const { id, replaces } = command;
  const row = world.get(clusters, id)?.row;
  if (row === undefined)
    return reject("not_found", `there is no cluster ${id} here`, "aether cluster bootstrap FILE initialises it");
  if (row.state !== "ready")
    return reject("not_ready", `cluster ${id} is still forming`, "let its bootstrap finish first: aether cluster bootstrap FILE");
  const { configurationIndex = 0 } = row;
  if (replaces !== configurationIndex) {
    const message = `the configuration was changed at index ${configurationIndex}, after this change was decided on`;
    return reject("stale", message, "look at the difference again: aether cluster apply FILE");
  }
  const configuration = keepCreatedResources(keepOmittedKeys(command.configuration, row.configuration), row.configuration);
  const readable =
    parseMemberSettings(configuration) !== null && (!isCloud(row.provider) || parseCloudSettings(configuration) !== null);
  if (!readable)
    return reject("invalid", "the configuration does not say what members need", "aether cluster apply FILE writes one");
  // The number of members is a field of the row, and `ScaleCluster` changes it.
  const changes = compareConfigurations(configurationInForce(row), configuration).filter(({ change }) => change !== "scale");
  if (changes.length === 0) return { events: [] };
  const fixed = changes.flatMap(({ key, change }) =>
    typeof change === "object" && key !== secretKey ? [`${key}: ${change.never}`] : [],
  );
  if (fixed.length > 0) return reject("conflict", `this cannot change: ${fixed.join("; ")}`, "another cluster can have it");
  if (changes.some(({ key, change }) => change === "machines" || keysInUserData.has(key)) && isMaking(world)) {
    const message = "a machine is being made, and would be looked for under another description";
    return reject("not_ready", message, "try again when aether cluster status shows that it runs");
  }
  if (!levelSupports(row.featureLevel, "oneBackupPolicy") && usesMergedRetention(volumeBackupIn(configuration)))
    return refuseFeature("oneBackupPolicy", "keep_all, or a keep_ rule of 0,");
  if (!levelSupports(row.featureLevel, "databases") && volumeBackupIn(configuration)?.restore_window !== undefined)
    return refuseFeature("databases", "restore_window");
  if (!levelSupports(row.featureLevel, "dataDisks") && changes.some(({ key }) => key.endsWith(".data_disk")))
    return refuseFeature("dataDisks");
  return (
    poolsRefusal(world, changes) ??
    networkRefusal(world, changes) ??
    adminSourcesRefusal(world, configuration, changes) ?? { events: [ClusterConfigured.of(id, { configuration })] }
  );
}

/** What the row says of its configuration; name, provider and size are the row's own. */
export function configurationInForce({ name, provider, size, configuration }: ConfiguredRow): unknown {
  const sections = (configuration ?? {}) as { readonly cloud?: object };
  return { ...sections, cluster: { name, size }, cloud: { ...sections.cloud, provider } };
}

type ConfiguredRow = Readonly<Record<"name" | "provider", string>> & Pick<ClusterRow, "size" | "configuration">;

/** The log holds only a reference to the cluster secret, so this rule cannot tell whether a new reference names the same secret. */
const secretKey = "security.cluster_secret";

/** They take effect at once, and also change what a new machine is given. */
const keysInUserData = new Set(["members.agents", "network.private_ports", "network.mode"]);

/** The vendor was asked for a machine, or is about to be, and has not named one yet. */
function isMaking(world: World): boolean {
  for (const { row } of world.all(cloudInstances)) if (row.id === null && mayLive(row.state)) return true;
  return false;
}
