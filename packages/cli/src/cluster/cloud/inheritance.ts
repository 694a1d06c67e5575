/**
 * What a cluster that is made from a backup takes over at the vendor: the old cluster's cloud disks, and its load balancer, firewall, network
 * and identity. It needs the same name, vendor and region. Nothing is taken from a cluster that still has a machine.
 */
import type { VendorDisk } from "@aether/cloud/internal/contract/disks";
import type { CloudResource } from "@aether/cloud/internal/contract/infrastructure";
import { diskLabels } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance, Labels } from "@aether/cloud/internal/contract/provider";
import { resourceRequestFor, resourcesToCreate } from "@aether/cloud/internal/contract/resource-request";
import { parseCloudSettings, type CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { createdResourcesIn, withoutCreatedResources } from "@aether/core/internal/config/created-resources";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { BackedUpDisk } from "@aether/core/internal/storage/cloud-disk/restore";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { diskIdOf, diskText } from "./disks.ts";
import { clusterIdOf, describeLeft, findBelongings, type Belongings } from "./namesakes.ts";

export interface Heir {
  readonly name: string;
  /** Undefined until a bootstrap has drawn it. */
  readonly clusterId: string | undefined;
  /** The configuration of the new cluster. */
  readonly configuration: unknown;
}

/** From the backup. */
export interface Predecessor {
  readonly configuration: unknown;
  readonly disks: ReadonlyMap<string, BackedUpDisk>;
}

export interface Inheritance {
  readonly resources: readonly CloudResource[];
  /** The cluster id in their labels. Undefined if there are none. */
  readonly resourceCreator?: string | undefined;
  /** In GiB, by the id of each disk that is adopted. */
  readonly diskSizes: ReadonlyMap<string, number>;
  /** About what the new cluster does not take. */
  readonly warnings: readonly string[];
  /** Why nothing may be taken yet. */
  readonly refusal?: Failure | undefined;
}

/** It changes nothing. */
export async function findInheritance(cloud: CloudProvider, heir: Heir, old: Predecessor): Promise<Inheritance> {
  const expectsDisks = old.disks.size > 0 && parseCloudSettings(old.configuration)?.provider === cloud.name;
  return chooseInheritance(await findBelongings(cloud, heir.name, { expectsDisks }), heir, old);
}

export function chooseInheritance(found: Belongings, heir: Heir, old: Predecessor): Inheritance {
  const settings = settingsOfFile(heir.configuration);
  const oldSettings = settingsOfFile(old.configuration);
  const isSamePlace = settings !== null && settings.provider === oldSettings?.provider && settings.region === oldSettings.region;
  const disks = isSamePlace ? found.disks.filter((disk) => hasData(old.disks.get(diskIdOf(disk)), disk)) : [];

  const resourceCreator = createdResourcesIn(old.configuration)?.cluster_id;
  const fits = isSamePlace && isSameJson(networksOf(settings), networksOf(oldSettings));
  const kinds = fits ? resourcesToCreate(settings) : [];
  const resources = found.resources.filter((each) => clusterIdOf(each) === resourceCreator && kinds.includes(each.kind));

  // An earlier run may have made or adopted some things.
  const isOthers = (thing: { readonly labels: Labels }): boolean => clusterIdOf(thing) !== heir.clusterId;
  const left = describeLeft(heir.name, {
    machines: [],
    resources: found.resources.filter((each) => isOthers(each) && !resources.includes(each)),
    disks: found.disks.filter((each) => isOthers(each) && !disks.includes(each)),
  });
  return {
    resources,
    resourceCreator: resources.length === 0 ? undefined : resourceCreator,
    diskSizes: new Map(disks.map((disk) => [diskIdOf(disk), disk.sizeGiB])),
    warnings: left === "" ? [] : [left],
    refusal: findRefusal(heir.name, found.machines.filter(isOthers), disks.filter(isOthers)),
  };
}

const settingsOfFile = (configuration: unknown) => parseCloudSettings(withoutCreatedResources(configuration));

/** A firewall and a load balancer belong to a network. */
const networksOf = (settings: CloudSettings): readonly string[] => resourceRequestFor({ name: "", id: "" }, settings).networks;

const hasData = (row: BackedUpDisk | undefined, { ref }: VendorDisk): boolean =>
  row?.made?.ref === ref && row.isFormatted && row.state === "kept";

/** A held disk does not fall back to its volumes' backups, because those are older than its data. */
function findRefusal(name: string, machines: readonly Instance[], disks: readonly VendorDisk[]): Failure | undefined {
  if (machines.length > 0) {
    const message = `the old cluster still has machines: ${printable(machines.map((machine) => machine.name).join(", "))}`;
    return new Failure(exit.rejected, message, `if it is lost, first: aether cluster destroy ${name} --machines-only`);
  }
  const held = disks.find(({ machine }) => machine !== null);
  if (held === undefined) return undefined;
  const message = `the ${diskText(held)} is attached to the machine ${printable(held.machine ?? "")}`;
  return new Failure(exit.rejected, message, "unmount it there, detach it at the vendor, and run this again");
}

/** From then on the disks are the new cluster's, also for `aether cluster destroy`. */
export async function relabelDisks(
  { disks }: CloudProvider,
  cluster: { readonly id: string; readonly name: string },
  adopted: ReadonlyMap<string, BackedUpDisk>,
): Promise<void> {
  for (const [id, { owner, made }] of adopted)
    if (disks !== undefined && made !== null) await provider(disks.relabel(made.ref, diskLabels(cluster, id, owner)));
}
