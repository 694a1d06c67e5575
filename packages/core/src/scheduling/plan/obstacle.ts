/** What keeps an instance from its auction. */
import type { Reason } from "../../workloads/auction/reasons.ts";

/** `until`: when it ends by itself. */
export type Obstacle = Reason & { readonly until?: number };

const unfitNodeTexts: Readonly<Record<string, string>> = {
  gone: "is no node any more",
  duty: "is not on duty",
  contact: "cannot be reached",
  apart: "does not hold its other volumes",
};

/** Completes "DATA is on NODE, which …". `why` is null if the node could run the instance, but the instance is tied to another. */
export const describeUnfitNode = (why: string | null): string => unfitNodeTexts[why ?? "apart"] ?? "does not match";
