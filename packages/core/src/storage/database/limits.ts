/** While a log is being copied, each write reaches the repository within this time. Agents load this file. */
export const logLagMsMax = 60_000;
