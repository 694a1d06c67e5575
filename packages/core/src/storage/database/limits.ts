/** The limits that rules and agents share. Agents load this file, so it imports nothing. */

/** A report has the newest ones. */
export const spansMax = 64;

/** While a log is being copied, each write reaches the repository within this time. */
export const logLagMsMax = 60_000;
