/** Aether on the host: its commands, and the node. A host that is a node already stays that node, whatever the bundle's mode. */
import { aetherSection, releaseFile } from "@aether/core/internal/bundles/components/aether";
import type { Planner } from "../launcher/component.ts";
import { findFile, readSettings } from "../launcher/steps.ts";
import { planCommands } from "./aether/commands.ts";
import { planJoin } from "./aether/join.ts";
import { planManagement, startsCluster } from "./aether/management.ts";

export const planAether: Planner = async (component, host, previous) => {
  const settings = readSettings(aetherSection, component);
  const release = findFile(component, releaseFile);
  const isManagement = settings.mode === "management" && (await startsCluster(host));
  return [
    ...(await planCommands(release, previous?.files[0], host)),
    ...(isManagement ? await planManagement(settings, release, host) : await planJoin(release, host)),
  ];
};
