/** The end of a failed instance's log, which the members keep (docs/internals/workloads.md). Agents load this file: it has no Schema. */

/** `instances`: so many placements of one run of a workload have their lines kept. The others have usually failed in the same way. */
export const lastLinesLimits = { lines: 10, lineChars: 200, instances: 10 } as const;
