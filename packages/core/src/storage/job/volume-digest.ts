import { hash } from "node:crypto";

/** How the label of a set names a volume of `per_node`. */
export const digestOfVolume = (volume: string): string => hash("sha256", volume).slice(0, 8);
