/** Chooses the zones of a new cluster whose file names none. They are stored with its configuration, so that they never change by themselves. */
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { withZones } from "@aether/core/internal/config/default-keys";
import type { Journal } from "../../base/home/journal.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withConfiguration, type ClusterPlan } from "../provision/cluster-plan.ts";
import { listDisks } from "./disks.ts";

/** With three, the loss of one zone leaves a quorum. More would scatter the cloud disks, which cannot leave their zone. */
const zoneCount = 3;

/** The plan stays as it is if the vendor does not tell its zones. The preflight then says why, or warns that none were chosen. */
export async function withDefaultZones(
  file: ClusterPlan,
  journal: Journal | null,
  shell: Shell,
  isFromBackup = false,
): Promise<ClusterPlan> {
  const { cloud: settings } = file;
  if (settings === null || settings.zones.length > 0 || journal?.identity) return file;
  try {
    const cloud = cloudProvider(file.name, settings, shell);
    const offered = cloud.listZones === undefined ? [] : await provider(cloud.listZones(settings.instanceType));
    if (offered.length === 0) return file;
    const disks = isFromBackup ? await listDisks(cloud, clusterLabels(file.name)) : [];
    const zones = chooseZones(settings.region, offered, new Set(disks.map(({ zone }) => zone)));
    return withConfiguration(file, withZones(file.configuration, zones));
  } catch (error) {
    if (error instanceof Failure) return file;
    throw error;
  }
}

/** The old cluster's disks need machines in their zones. At Azure, one that has no zone attaches only to a machine without one. */
function chooseZones(region: string, offered: readonly string[], ofDisks: ReadonlySet<string>): readonly string[] {
  if (ofDisks.has(region)) return [region];
  const withDisks = offered.filter((zone) => ofDisks.has(zone));
  const others = offered.filter((zone) => !ofDisks.has(zone));
  return [...withDisks, ...others].slice(0, zoneCount);
}
