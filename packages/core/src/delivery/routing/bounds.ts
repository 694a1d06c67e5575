/** The bounds of a routing. Proxies load this file, so it has no Schema. */

/** Weights add up to this. */
export const wholeWeight = 10_000;
export const sidesMax = 8;
export const drainingMax = 2_000;
