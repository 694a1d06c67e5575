/** Where the nodes of a cloud are. */
import type { World } from "../../kernel/world.ts";
import { cloudInstances } from "./state.ts";

/**
 * The zone of the node's newest machine, also after that is gone. It is in the vendor's words, as the zone of a disk beside the machine
 * is: the region where a machine has no zone. Undefined outside of clouds.
 */
export const zoneOfNode = (world: World, node: string): string | undefined => world.get(cloudInstances, node)?.row.zone;
