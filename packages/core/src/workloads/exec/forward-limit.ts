/**
 * Forwarded connections of one workload, of one agent and of one member. They are counted apart from other streams, so that a client's
 * pool keeps nobody from a shell. Agents load this file.
 */
export const forwardsMax = 200;
