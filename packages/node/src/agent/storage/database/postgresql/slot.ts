/** The physical replication slot for which the server keeps the log that the repository lacks. */

/** A standby has a slot of the same name, so that the copy goes on after a promotion. */
export const logSlot = "aether_log";
