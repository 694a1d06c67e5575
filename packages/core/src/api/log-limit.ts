/** The most lines of its own log that a daemon keeps and hands out. No imports: agents load this. */
export const logLinesMax = 2_000;
