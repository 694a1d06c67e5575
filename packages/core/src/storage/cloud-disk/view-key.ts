import { viewKey } from "../../kernel/view-key.ts";
import type { CloudDiskOrder } from "./order.ts";

/** What to do with a cloud disk, under the disk's id. The node to which it is attached gets it, until it has released it. */
export const cloudDisksInView = viewKey<CloudDiskOrder>("cloud-disk");
