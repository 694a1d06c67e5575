/** Keeps data off spot machines, which the vendor may take back at any time. Auctions, migrations and replicas all ask here. */
import { defaultPoolName } from "../../kernel/grammar.ts";
import { abilitiesOf, isOnCloudDisk } from "../spec/drivers.ts";
import type { Constraints } from "../spec/spec.ts";

/** Whether a volume of this driver would be lost with a spot machine. An attached cloud disk stays when the vendor takes its machine back. */
export const isLostWithSpotMachine = (driver: string): boolean =>
  !isOnCloudDisk(driver) && abilitiesOf(driver).reach !== "shared";

/** Where volumes are to lie. */
export type Storages = readonly { readonly driver: string }[];

/** "spot" if a node must not get such volumes. `vendor` is undefined unless it is a spot machine, and `wanted` if no workload has them. */
export function barOfSpot(vendor: string | undefined, wanted: Constraints | undefined, storages: Storages): "spot" | null {
  if (vendor === undefined || (wanted !== undefined && acceptsSpot(wanted))) return null;
  return storages.some(({ driver }) => isLostWithSpotMachine(driver)) ? "spot" : null;
}

/** Whether a file has chosen its machines in a way that can mean spot machines. Whether a node fits that choice is checked elsewhere. */
const acceptsSpot = ({ pool, nodes, labels, notLabels }: Constraints): boolean =>
  pool !== defaultPoolName || nodes.length > 0 || "spot" in labels || "spot" in notLabels;
