/** The TCP ports of a node's `agent` address in the private network at which it listens for the standbys of its databases, one for each. */
export const standbyPorts = "7410-7473";
