import { viewKey } from "../../kernel/view-key.ts";

/** The images that a node keeps if it has them. */
export const keptImagesInView = viewKey<{ readonly digest: string }>("pinned-image");
