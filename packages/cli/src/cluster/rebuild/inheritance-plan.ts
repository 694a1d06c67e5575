/** The part of a rebuild's plan that says what it takes over at the vendor, and which way each volume comes back. */
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { diskAtLocation } from "@aether/core/internal/storage/cloud-disk/order";
import { deletedHostsMax } from "@aether/core/internal/storage/job/limits";
import type { DeletedHosts } from "@aether/core/internal/storage/job/shapes";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Inheritance } from "../cloud/inheritance.ts";
import { resourceText } from "../cloud/resource-text.ts";
import type { BackedUpCluster } from "../recovery-file/read.ts";
import type { Sections } from "./new-file.ts";
import { withDefaultKeys } from "@aether/core/internal/config/default-keys";
import { Failure } from "../../base/terminal/failure.ts";

export interface InheritancePlan {
  readonly fields: object;
  readonly lines: readonly string[];
  readonly refusal: Failure | undefined;
  /** Undefined without the vendor's proof. */
  readonly deleted: DeletedHosts | undefined;
}

export async function planInheritance(old: BackedUpCluster, sections: Sections, shell: Shell): Promise<InheritancePlan> {
  const { resources = [], diskSizes = new Map(), warnings = [], refusal } = (await askVendor(old, sections, shell)) ?? {};
  const used = [...old.volumes].filter(([, row]) => row.used && row.wanted === "kept");
  const volumes = used.map(([id, row]) => ({ volume: id, from: describeSource(row, diskSizes) }));
  const lines = [
    ...resources.map((resource) => `it keeps the ${resourceText(resource)}`),
    ...volumes.map(({ volume, from }) => printable(`${old.nameOfVolume(volume)}: ${from}`)),
    ...warnings.map((warning) => `warning: ${warning}`),
    ...(refusal === undefined ? [] : [`warning: ${refusal.message}; ${refusal.hint}`]),
  ];
  // Another account would list no machine either, so the vendor must have shown something that the old cluster has made.
  const areMachinesDeleted = refusal === undefined && resources.length + diskSizes.size > 0;
  const deleted = areMachinesDeleted ? { names: old.machineHosts.slice(0, deletedHostsMax), offAt: Date.now() } : undefined;
  return { fields: { adopts: resources.map(({ kind, name }) => ({ kind, name })), volumes }, lines, refusal, deleted };
}

async function askVendor(old: BackedUpCluster, sections: Sections, shell: Shell): Promise<Inheritance | null> {
  const { name, configuration } = old.row;
  const settings = parseCloudSettings(sections);
  if (settings === null) return null;
  const { cloudProvider } = await import("../../base/provider/cloud-provider.ts");
  const { findInheritance } = await import("../cloud/inheritance.ts");
  const heir = { name, clusterId: undefined, configuration: withDefaultKeys(sections) };
  try {
    return await findInheritance(cloudProvider(name, settings, shell), heir, { configuration, disks: old.disks });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // A dry run needs no credentials. The bootstrap asks again.
    return {
      resources: [],
      diskSizes: new Map(),
      warnings: [`the vendor was not asked for disks and address: ${error.message}`],
    };
  }
}

function describeSource({ driver, location }: VolumeRow, adopted: Inheritance["diskSizes"]): string {
  const disk = diskAtLocation(location);
  if (isShared(driver)) return "stays on its shared storage";
  if (disk === undefined) return "from its newest backup, if it has one";
  return adopted.has(disk)
    ? `from its disk ${disk}, as it is now`
    : `from its newest backup, if it has one: ${disk} cannot be adopted`;
}
