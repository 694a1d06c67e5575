/**
 * Attached disks came with level 6, and a placement's row notes that when it gets one. This is a part of `evolve`, so its result must never
 * change.
 */
export const levelWithDisks = (level = 0): number => Math.max(level, 6);
