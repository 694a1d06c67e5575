import { viewKey } from "../../kernel/view-key.ts";
import type { Holders, VolumeOrder } from "./order.ts";

/** What is wanted of a volume, under the volume's id. The nodes that hold it, mount it or have yet to delete a copy get it. */
export const volumesInView = viewKey<VolumeOrder>("volume");

/** Whether the node counts as the volume's primary. Only a volume that is or was replicated has `holders`, and so another primary. */
export const isPrimaryOn = (holders: Holders | undefined, node: string): boolean =>
  holders === undefined || holders.primary === node;
