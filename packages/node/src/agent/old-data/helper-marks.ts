/** How a helper tells the next agent that it need not be replaced. The helpers load this file, so it imports nothing. */

/** The files by which a relay says that it is of 0.8.0 or later. An agent of 0.8.0 looks for both. */
export const relayMarks = ["binds-source", "heeds-reports"];

/** What a built-in proxy of 0.8.0 or later answers to the order `level`. That of 0.5.0 does not know the order. */
export const proxyLevel = 8;
