import type { Template } from "./spec.ts";

/** Whether the machine has a root disk that ends with its placement. */
export const hasScratchRoot = ({ vm, image, volumes, resources }: Template): boolean =>
  (image !== undefined || (vm?.cdrom !== undefined && resources.diskBytes > 0)) && volumes.every(({ path }) => path !== "/");
