/** So many faults of volumes fit into a report. Agents load this file, so it imports no schema. */
export const volumeFaultsMax = 16;

/** So many new databases fit into a report. The others follow when these have their rows. */
export const foundDatabasesMax = 16;
