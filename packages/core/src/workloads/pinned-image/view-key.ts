import { viewKey } from "../../kernel/view-key.ts";

/** An image that a node keeps if it has it, under a hash of its tenant and its reference. All agents get it. */
export const keptImagesInView = viewKey<{ readonly digest: string }>("pinned-image");
