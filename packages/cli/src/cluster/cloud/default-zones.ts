/** Chooses the zones of a new cluster whose file names none. They are stored with its configuration, so that they never change by themselves. */
import { withZones } from "@aether/core/internal/config/default-keys";
import type { Journal } from "../../base/home/journal.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withConfiguration, type ClusterPlan } from "../provision/cluster-plan.ts";

/** With three, the loss of one zone leaves a quorum. More would scatter the cloud disks, which cannot leave their zone. */
const zoneCount = 3;

/** The plan stays as it is if the vendor does not tell its zones. The preflight then says why, or warns that none were chosen. */
export async function withDefaultZones(file: ClusterPlan, journal: Journal | null, shell: Shell): Promise<ClusterPlan> {
  const { cloud: settings } = file;
  if (settings === null || settings.zones.length > 0 || journal?.identity) return file;
  try {
    const { listZones } = cloudProvider(file.name, settings, shell);
    const zones = listZones === undefined ? [] : await provider(listZones(settings.instanceType));
    return zones.length === 0 ? file : withConfiguration(file, withZones(file.configuration, zones.slice(0, zoneCount)));
  } catch (error) {
    if (error instanceof Failure) return file;
    throw error;
  }
}
