/** Gives the agents of each pool the machines that `[[pools]]` describes. */
import { buildMachineSpec } from "@aether/cloud/internal/contract/machine";
import type { MachineSpec } from "@aether/cloud/internal/contract/provider";
import { machinePoolOf } from "@aether/core/internal/cluster/agent/machine-pool";
import { type CloudSettings, settingsOfPool, sizesOf, zonesOf } from "@aether/core/internal/config/cloud-settings";
import type { World } from "@aether/core/internal/kernel/world";
import type { Places } from "@aether/core/internal/maintenance/provisioning/zone-and-size";
import type { Place } from "../../cluster/enrollment/joins.ts";

export const placesIn = (settings: CloudSettings): Places => ({
  ...ownPlaces(settings),
  pools: new Map(settings.pools?.map(({ name }) => [name, ownPlaces(settingsOfPool(settings, name))])),
});

const ownPlaces = (settings: CloudSettings): Places => ({
  zones: zonesOf(settings),
  sizes: sizesOf(settings),
  takesAnyZone: settings.provider === "aws" && settings.zones.length === 0 && settings.aws.subnets.length === 0,
});

/** An agent that is only expected cannot change its pool, so every leader asks for the same machine. */
export const settingsOfNode = (world: World, settings: CloudSettings, node: string): CloudSettings =>
  settingsOfPool(settings, machinePoolOf(world, node));

export const machineInPool = (world: World, settings: CloudSettings, place: Place & { readonly node?: string }): MachineSpec =>
  buildMachineSpec(settingsOfNode(world, settings, place.node ?? ""), place);
