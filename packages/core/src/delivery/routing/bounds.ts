/** The bounds of a routing. Proxies load this file, so it has no Schema. */

/** Weights add up to this. */
export const wholeWeight = 10_000;
export const sidesMax = 8;
export const drainingMax = 2_000;

/** How long a service's restart may hold requests, and how many of them each entrance holds. */
export const holdMsMax = 60_000;
export const heldRequestsMax = 1_000;

/** The entrances count requests in so many groups of clients. */
export const clientGroups = 8;
export const failedPathsMax = 4;
export const failedPathCharsMax = 80;
export const countedRoutesMax = 32;
