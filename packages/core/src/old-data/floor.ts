/** The lowest feature level at which rules decide. Every command loads this file, so it imports nothing. */

export const floorLevel = 8;

/** An unknown level is not: a cluster that is being made has none yet. */
export const isBelowFloor = (level: number | undefined): boolean => level !== undefined && level < floorLevel;
