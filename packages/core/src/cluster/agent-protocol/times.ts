/** The times of sessions, and when a lease runs out, in milliseconds. Agents take `beatMs` and `leaseMs` from each confirmation. */

/**
 * Multiplies the times of leases and fences. It is no setting: a leader with a shorter wait than its agents' lease would let a singleton
 * run twice. Only tests change it, in the text of a copy of the bundles, where a call stays and a literal would be inlined.
 * Members and agents that disagree about it refuse each other.
 */
export const timeScale = Number.parseFloat("1");

export const beatMs = 5_000 * timeScale;
/** An agent whose heartbeat is not confirmed in this time dials another member. */
export const confirmMs = 5_000 * timeScale;
/** Between two reports of a member to the leader. */
export const relayMs = 1_000 * timeScale;

/** How long an agent that needs no lease waits before it dials again, when `sessions` agents lose theirs at once. */
export const giveWayMs = (sessions: number): number => Math.min(3_000, 2 * sessions);

/** L: how long an agent's lease to run singletons lasts, counted from sending the heartbeat. */
export const leaseMs = 15_000 * timeScale;
/** K: how long an agent may take to end its singletons. */
export const stopMs = 10_000 * timeScale;
/** The latest end of a singleton's grace period, counted from the start of K. The rest of K is for killing it. */
export const killAfterMs = stopMs - 3_000 * timeScale;
/** ρ: how much faster or slower than real time a clock may run. */
export const drift = 0.01;
/** W: after so long on the leader's clock, the lease has run out and the work has ended even by the slowest agent's clock. */
export const leaseWaitMs = Math.ceil(((leaseMs + stopMs) * (1 + drift)) / (1 - drift));

export const suspectedMs = beatMs + confirmMs + 2 * relayMs;
/** Not below {@link leaseWaitMs}: `lost` promises that there is no lease. */
export const lostMs = 30_000 * timeScale;
/**
 * After this long a silent node is `lost`, or the leader has said that it is `unsure`. And a node that has returned has all endpoints,
 * which takes up to 160 s when many agents reconnect at once.
 */
export const settleMs = 300_000;
