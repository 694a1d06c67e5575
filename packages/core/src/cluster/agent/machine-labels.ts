/**
 * The labels that a node has from its cloud machine. They are derived, and stored in no profile: so they follow a replacement, no backup
 * brings old ones back, and an operator's label of the same key goes first.
 */
import { labelsOfPool } from "../../config/pool-settings.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { World } from "../../kernel/world.ts";
import { machinePoolOf } from "./machine-pool.ts";
import { theCluster } from "../cluster/state.ts";
import { cloudInstances, type CloudInstanceRow } from "../cloud-instance/state.ts";

/** Undefined until the vendor has described it, and for a host that has only taken the name of one of the provider's agents. */
function findDescribedMachine(world: World, node: string): CloudInstanceRow | undefined {
  const machine = world.get(cloudInstances, node)?.row;
  if (machine?.spot === undefined) return undefined;
  return machine.agent === undefined || machinePoolOf(world, node) !== undefined ? machine : undefined;
}

/** `zone`, `size`, `spot`, and those of the node's `[[pools]]` entry. */
export function machineLabelsOf(world: World, node: string): Profile["labels"] | undefined {
  const machine = findDescribedMachine(world, node);
  if (machine === undefined) return undefined;
  const ofPool = labelsOfPool(theCluster(world)?.row.configuration, machinePoolOf(world, node));
  return { zone: machine.zone, size: machine.size, spot: String(machine.spot), ...ofPool };
}

export function withMachineLabels(world: World, node: string, profile: Profile): Profile {
  const labels = machineLabelsOf(world, node);
  return labels === undefined ? profile : { ...profile, labels: { ...labels, ...profile.labels } };
}

/** For a node on a spot machine, the vendor that may take it back. */
export function spotVendorField(world: World, node: string): { readonly spotVendor?: string } {
  const machine = findDescribedMachine(world, node);
  return machine?.spot === true ? { spotVendor: machine.provider } : {};
}
