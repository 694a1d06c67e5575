import { viewKey } from "../../kernel/view-key.ts";
import type { CloudDiskOrder } from "./order.ts";

export const cloudDisksInView = viewKey<CloudDiskOrder>("cloud-disk");
