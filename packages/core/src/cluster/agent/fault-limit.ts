/** So many faults of volumes fit into a report. Agents load this file, so it imports no schema. */
export const volumeFaultsMax = 16;
